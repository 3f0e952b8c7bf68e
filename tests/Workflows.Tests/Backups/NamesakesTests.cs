using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>The names 'vm' and 'vm-0' belong to one guest and disk at checkpoint 'mon', and to others at 'tue'.</summary>
public sealed class NamesakesTests : IAsyncLifetime
{
    BackupWorld world = null!;
    ModelGuest first = null!;

    public async ValueTask InitializeAsync()
    {
        world = await BackupWorld.StartAsync();
        first = await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Manual("mon", "vm"));
        // This keeps the position, and with it the UUIDs, from being used again.
        world.Guests[0] = new ModelGuest("former", first.Uuid);
        await RenameAsync("vm-0", "former-0");
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Fact]
    public async Task A_name_means_the_disk_or_guest_that_has_it_now()
    {
        var second = await AddSecondAsync(domain: 0);
        await world.WriteAsync(second);

        await world.RollBackAsync("vm");

        await world.AssertReadsAsync("vm", 2, 2);
        Assert.Contains(world.Notes, note => note.Contains($"using {second.Uuid}, which has that name now, and not {first.Uuid}"));
        Assert.Equal("tue", await CheckpointAsync("vm-0"));
        Assert.Equal("tue", await CheckpointAsync(null));

        await RenameAsync("vm-0", "second-0");
        await RenameAsync("former-0", "vm-0");
        Assert.Equal("mon", await CheckpointAsync("vm-0"));
    }

    [Fact]
    public async Task A_name_that_is_free_means_the_one_that_had_it_last_unless_the_former_guest_may_still_exist()
    {
        var second = await AddSecondAsync(domain: 0);
        await world.DeleteAsync(second);

        Assert.Equal("tue", await CheckpointAsync("vm-0"));
        var refused = await Assert.ThrowsAsync<Refusal>(() => world.RestoreAsync("vm", null));
        Assert.Contains($"{second.Uuid} (last in checkpoint 'tue'), {first.Uuid}", refused.Message);

        await world.DeleteAsync(first);
        await world.RestoreAsync("vm", null);
        await world.AssertReadsAsync("vm", 2, 2);
    }

    [Fact]
    public async Task Lost_namesakes_from_two_domains_need_a_choice()
    {
        await world.DeleteAsync(await AddSecondAsync(domain: 1));
        await world.DeleteAsync(first);

        Assert.Contains("several disks", (await Assert.ThrowsAsync<Refusal>(() => CheckpointAsync("vm-0"))).Message);
        Assert.Contains("several guests", (await Assert.ThrowsAsync<Refusal>(() => world.RestoreAsync("vm", null))).Message);
    }

    [Fact]
    public async Task Lost_namesakes_that_were_backed_up_in_turns_need_a_choice()
    {
        await world.DeleteAsync(await AddSecondAsync(domain: 0));
        await RenameAsync("former-0", "vm-0");
        await world.BackUpAsync(world.Manual("wed", null, "vm-0"), domain: 0);
        await world.DeleteAsync(first);

        Assert.Contains("several disks", (await Assert.ThrowsAsync<Refusal>(() => CheckpointAsync("vm-0"))).Message);
    }

    [Fact]
    public async Task Of_two_disks_that_have_the_name_now_a_named_domain_selects_one()
    {
        await AddSecondAsync(domain: 1);
        await RenameAsync("former-0", "vm-0");

        await Assert.ThrowsAsync<Refusal>(() => CheckpointAsync("vm-0"));
        Assert.Equal("mon", await CheckpointAsync("vm-0", chosenAt: world.Nodes[0].Url));
    }

    [Fact]
    public async Task A_name_that_was_taken_over_in_another_domain_means_the_new_disk_unless_the_old_domain_is_named()
    {
        await AddSecondAsync(domain: 1);
        await world.DeleteAsync(first);

        Assert.Equal("tue", await CheckpointAsync("vm-0"));
        await Assert.ThrowsAsync<Refusal>(() => CheckpointAsync("vm-0", chosenAt: world.Nodes[0].Url));
    }

    [Fact]
    public async Task The_survivor_of_two_that_had_the_name_side_by_side_is_not_chosen()
    {
        await AddSecondAsync(domain: 1);
        await RenameAsync("former-0", "vm-0");
        await world.BackUpAsync(world.Manual("wed", null, "vm-0"), domain: 0);
        await world.DeleteAsync(first);

        Assert.Contains("several disks", (await Assert.ThrowsAsync<Refusal>(() => CheckpointAsync("vm-0"))).Message);
    }

    [Fact]
    public async Task A_namesake_in_a_domain_that_does_not_respond_stays_a_rival()
    {
        await AddSecondAsync(domain: 1);
        await world.Nodes[0].StopAnsweringAsync();

        Assert.Contains("several disks", (await Assert.ThrowsAsync<Refusal>(() => CheckpointAsync("vm-0"))).Message);
    }

    async Task<ModelGuest> AddSecondAsync(int domain)
    {
        var second = await world.AddGuestAsync("vm", domain);
        await world.BackUpAsync(world.Manual("tue", "vm"));
        return second;
    }

    async Task RenameAsync(string disk, string name) => await world.Nodes[0].AskAsync(new VolumeChange.Rename(name) { Volume = disk });

    async Task<string> CheckpointAsync(string? disk, string? chosenAt = null)
    {
        var context = new TestCommand(world.Nodes).Context;
        var chosen = chosenAt is null ? null : await RestoreTarget.ReadAsync(context, null, chosenAt, wait: false);
        var namesakes = new Namesakes(context, () => Task.FromResult(chosen));
        var chain = await BackupSet.ChainInAsync(world.Catalog, disk, null, Samples.Attached(), DateTimeOffset.UtcNow, namesakes);
        return ArchiveFolder.CheckpointOf(chain[^1]);
    }
}
