using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Activation;

/// Nobody loses a disk by a word that was meant for another one.
public sealed class DeactivationTests
{
    [Fact]
    public async Task What_a_guest_has_open_is_deactivated_only_by_force()
    {
        var (host, volume) = await ActiveAsync();
        host.Programs.Add("process 4711 (qemu)");
        var node = Service(host);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => node.DeactivateAsync("disk"));
        Assert.Equal(RefusalCode.Conflict, refusal.Code);
        Assert.Contains($"volume {volume} ('disk') is in use on this host by process 4711 (qemu)", refusal.Message, StringComparison.Ordinal);
        Assert.False((await host.Maps.ReadOwnAsync()).IsIdle);

        Assert.Empty((await node.DeactivateAsync("disk", force: true)).ActiveOn);
        Assert.True((await host.Maps.ReadOwnAsync()).IsIdle);
    }

    [Fact]
    public async Task R10_a_volume_that_was_taken_by_force_is_activated_again_only_after_its_guest_has_exited()
    {
        var (host, _) = await ActiveAsync();
        host.Programs.Add("process 4711 (qemu)");
        await Service(host).DeactivateAsync("disk", force: true);

        var refusal = await Assert.ThrowsAsync<Refusal>(() => host.Activator.ActivateAsync("disk", readOnly: false));
        Assert.Contains("was taken from process 4711 (qemu)", refusal.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<Refusal>(() => host.Activator.ActivateAsync("disk", readOnly: true, incoming: true));
        Assert.True((await host.Maps.ReadOwnAsync()).IsIdle);

        host.Programs.Clear();
        await host.Activator.ActivateAsync("disk", readOnly: false);
    }

    [Fact]
    public async Task R10_a_lost_volume_is_not_served_read_only_or_as_a_parent_while_its_former_guest_runs()
    {
        var (host, parent, top) = await ChainAsync();
        var chains = host.Volumes().Chains;
        host.Outlived[$"{parent}"] = ["process 4711 (qemu)"];

        foreach (var (volume, readOnly) in new[] { (parent, true), (top, true), (top, false) })
        {
            var refusal = await Assert.ThrowsAsync<Refusal>(() => chains.ActivateAsync($"{volume}", readOnly));
            Assert.Contains("was taken from process 4711 (qemu)", refusal.Message, StringComparison.Ordinal);
        }

        // A guest that has lost its whole chain gets it back, because the top has not changed.
        await host.Activator.ActivateAsync($"{top}", readOnly: false);
        await host.Activator.DeactivateAsync(top);
        host.Outlived[$"{top}"] = ["process 4711 (qemu)"];
        await chains.ActivateAsync($"{top}", readOnly: false);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task R10_the_users_of_a_closed_parent_or_incoming_disk_may_never_write_to_it(bool isIncoming)
    {
        var (host, parent, top) = await ChainAsync();
        var chains = host.Volumes().Chains;
        await chains.ActivateAsync($"{top}", readOnly: isIncoming, incoming: isIncoming);

        await chains.DeactivateAsync(top, null, force: true);

        Assert.Equal(isIncoming ? [($"{top}", true), ($"{parent}", false)] : [($"{parent}", false)], host.Denied);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restarted_node_knows_whether_a_snapshot_is_still_active_by_itself(bool isReleased)
    {
        var (host, parent, top) = await ChainAsync();
        var (before, after) = (host.Volumes().Chains, host.Volumes().Chains);
        await before.ActivateAsync($"{top}", readOnly: false);
        await before.ActivateAsync($"{parent}", readOnly: true);
        await (isReleased ? before.DeactivateAsync(parent, null) : Task.CompletedTask);

        await after.RestoredAsync();
        await after.DeactivateAsync(top, null);

        Assert.Equal(isReleased, host.Activator.Find(parent) is null);
    }

    [Fact]
    public async Task A_snapshot_below_an_active_disk_is_deactivated_only_after_its_own_readers_have_left()
    {
        var (host, parent, top) = await ChainAsync();
        var chains = host.Volumes().Chains;
        await chains.ActivateAsync($"{top}", readOnly: false);
        await chains.ActivateAsync($"{parent}", readOnly: true);
        host.Programs.Add("process 1 (guest)");
        host.Outlived[$"{parent}"] = ["process 2 (reader)"];

        Assert.Contains("by process 2 (reader).", (await Assert.ThrowsAsync<Refusal>(() => chains.DeactivateAsync(parent, null))).Message);
        await Assert.ThrowsAsync<Refusal>(() => chains.DeactivateAsync(parent, null, force: true));

        host.Outlived.Clear();
        await chains.DeactivateAsync(parent, null);
        Assert.Equal([top], await chains.DisksAsync());
    }

    [Fact]
    public async Task A_snapshot_that_is_idle_across_a_restart_stays_active_when_its_disk_comes_and_goes()
    {
        var (host, parent, top) = await ChainAsync();
        var (before, after) = (host.Volumes().Chains, host.Volumes().Chains);
        await before.ActivateAsync($"{parent}", readOnly: true);

        await after.RestoredAsync();
        await after.ActivateAsync($"{top}", readOnly: false);
        await after.DeactivateAsync(top, null);

        Assert.Equal([parent], await after.DisksAsync());
    }

    [Fact]
    public async Task The_lower_layers_forget_the_readers_of_a_snapshot_that_stays_active_as_a_parent()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        Guid[] layers = [await term.CreateAsync(), Guid.NewGuid(), Guid.NewGuid()];
        foreach (var (parent, child) in layers.Zip(layers[1..]))
        {
            await term.Creation.CreateAsync(TestTerm.Request(child, bytes: 0) with { Parent = $"{parent}" });
            term.Lun.Poke(MovePools.OffsetOf(term, child), MarkingImager.Mark);
        }
        var host = await TestHost.JoinAsync(term.Lun.OpenAgain(), 2);
        var chains = host.Volumes().Chains;
        await chains.ActivateAsync($"{layers[2]}", readOnly: false);
        await chains.ActivateAsync($"{layers[1]}", readOnly: true);
        host.Outlived[$"{layers[0]}"] = ["process 2 (reader)"];

        await chains.DeactivateAsync(layers[1], null);

        Assert.Empty(host.Outlived);
    }

    [Fact]
    public async Task R10_a_volume_does_not_return_to_its_guest_with_a_shorter_chain()
    {
        var (host, _, top) = await ChainAsync();
        await host.Volumes().Chains.ActivateAsync($"{top}", readOnly: false);
        var view = await LunReader.ViewAsync(host.Domain);
        var volume = view.Find($"{top}");
        var merged = volume with { Tags = volume.Tags with { Parent = Guid.Empty }, Slot = volume.Slot! with { Parent = Guid.Empty } };

        Assert.True(await WriteStamp.IsLastWriterAsync(host.Domain, view, volume, host.Membership.Identity));
        Assert.False(await WriteStamp.IsLastWriterAsync(host.Domain, view, merged, host.Membership.Identity));
    }

    [Theory]
    [InlineData("nothing")]
    [InlineData("reduced")]
    [InlineData("created again")]
    [InlineData("another machine has the host id")]
    public async Task R10_a_volume_returns_to_its_guest_only_with_the_same_extents(string change)
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var volume = await term.CreateAsync("raw", bytes: 256 << 20);
        var host = await TestHost.JoinAsync(term.Lun.OpenAgain(), 2);
        var view = await LunReader.ViewAsync(host.Domain);
        await WriteStamp.RenewAsync(host.Domain, view, view.Find($"{volume}"), host.Membership, TimeProvider.System);
        var stamp = await WriteStamp.ReadAsync(host.Domain, view.Find($"{volume}").Tags.Slot!.Value);
        if (change == "reduced")
        {
            await term.Work.ReduceAsync(term.Work.Find($"{volume}"), 128 << 20);
            // G7: saved memory stays usable.
            Assert.Equal(stamp, await WriteStamp.ReadAsync(host.Domain, view.Find($"{volume}").Tags.Slot!.Value));
        }
        if (change == "created again")
        {
            await term.Work.DeleteAsync(term.Work.Find($"{volume}"));
            await term.Creation.CreateAsync(TestTerm.Request(volume, "raw", 256 << 20));
        }

        view = await LunReader.ViewAsync(host.Domain);
        var self = change.Contains("machine") ? host.Membership.Identity with { BootId = Guid.NewGuid() } : host.Membership.Identity;

        Assert.Equal(change == "nothing", await WriteStamp.IsLastWriterAsync(host.Domain, view, view.Find($"{volume}"), self));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task R10_a_guest_gets_its_volume_back_only_if_no_other_host_has_written_to_it(bool isUsedElsewhere)
    {
        var (host, volume) = await ActiveAsync();
        await host.Activator.DeactivateAsync(volume);
        // This is what a stopped node leaves of an exclusive volume.
        host.Programs.Add("process 4711 (qemu)");
        var other = await TestHost.JoinAsync(host.Lun.OpenAgain(), 3);
        await other.Activator.ActivateAsync("disk", readOnly: !isUsedElsewhere);
        await other.Activator.DeactivateAsync(volume);

        var refusal = await Record.ExceptionAsync(() => host.Activator.ActivateAsync("disk", readOnly: false));

        Assert.Equal(isUsedElsewhere, refusal is Refusal);
        Assert.Equal(isUsedElsewhere, host.Activator.Find(volume) is null);
    }

    [Fact]
    public async Task What_no_program_has_open_is_deactivated_however_often_it_is_asked()
    {
        var (host, _) = await ActiveAsync();
        Assert.Empty((await Service(host).DeactivateAsync("disk")).ActiveOn);
        Assert.Empty((await Service(host).DeactivateAsync("disk")).ActiveOn);
    }

    [Fact]
    public async Task A_node_that_does_not_serve_a_volume_says_where_it_is_active()
    {
        var (host, _) = await ActiveAsync();
        var other = await TestHost.JoinAsync(host.Lun.OpenAgain(), 3);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => Service(other).DeactivateAsync("disk", force: true));
        Assert.Contains("not active on this host, 'host3', but on 'host2' (host id 2) at http://127.0.0.1:1", refusal.Message, StringComparison.Ordinal);
        Assert.Single(host.Activator.Active);
    }

    static NodeService Service(TestHost host) => new(host.Node(), host.Growth.Refusals, () => "", new RequestIds(2, Guid.NewGuid()));

    static async Task<(TestHost Host, Guid Volume)> ActiveAsync()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var volume = await term.CreateAsync();
        var host = await TestHost.JoinAsync(term.Lun.OpenAgain(), 2);
        await host.Activator.ActivateAsync($"{volume}", readOnly: false);
        return (host, volume);
    }

    static async Task<(TestHost Host, Guid Parent, Guid Top)> ChainAsync()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var (parent, top) = (await term.CreateAsync(), Guid.Parse("eeeeeeee-0000-0000-0000-000000000002"));
        await term.Creation.CreateAsync(TestTerm.Request(top, bytes: 0) with { Parent = $"{parent}" });
        term.Lun.Poke(MovePools.OffsetOf(term, top), MarkingImager.Mark);
        return (await TestHost.JoinAsync(term.Lun.OpenAgain(), 2), parent, top);
    }
}
