using OvirtSpm.Api.Http;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.Disks;

public sealed class DependentGuestTests
{
    [Fact]
    public async Task H15_a_disk_names_its_registered_guest_and_does_not_move_under_a_saved_one()
    {
        await using var source = await TestNode.StartAsync(1);
        await using var target = await TestNode.StartAsync(2);
        await source.AddDiskAsync("db");
        var volume = (await source.AskAsync(new GetVolumeRequest("db"))).Volume;
        var guest = new GuestUserReply("vm", Guid.AllBitsSet, [new("vda", false, volume)]) { Host = "last" };
        var command = new TestCommand();
        await using var node = command.Connect(source.Url);

        source.Definitions = new OneUser(guest);
        var named = Assert.Single((await new DiskCatalog(command.Context, node).GetAsync("db")).DefinedIn!);
        Assert.Equal(("vm", "last"), (named.Guest, named.Host));

        source.Definitions = new OneUser(guest with { Libvirt = GuestUserReply.Saved });
        var pair = new DomainPair(command.Context, source.Url, target.Url);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => pair.MoveAsync("db", bytesPerSecond: 0));
        Assert.Contains("guest 'vm' is saved on 'host1'", refusal.Message);
        await target.AssertVolumesAsync();
    }

    [Fact]
    public async Task H15_a_domain_is_not_detached_with_the_record_of_a_guest_whose_disk_is_elsewhere()
    {
        await using var node = await TestNode.StartAsync();
        var guest = new GuestUserReply("vm", Guid.AllBitsSet, [new("vda", false, Volume: null)]);
        Task DetachAsync() => DependentGuests.RefuseDetachAsync(new TestCommand().Connect, node.Url, "nas");
        await DetachAsync();
        node.Definitions = new OneUser(guest);
        await DetachAsync();
        node.Definitions = new OneUser(guest with { IsStoredHere = true });
        Assert.Contains("spm volume move vm.guest", (await Assert.ThrowsAsync<Refusal>(DetachAsync)).Message);
    }

    [Fact]
    public async Task H15_a_check_names_the_hosts_that_have_not_answered_it()
    {
        await using var node = await TestNode.StartAsync();
        await node.AddDiskAsync("db");
        node.Definitions = new OneUser(new GuestUserReply("vm", Guid.AllBitsSet, []));
        var command = new TestCommand();
        async Task CheckAsync(string disk)
        {
            await DependentGuests.RefuseSnapshotReadersAsync(command.Context, node.Url, new("monday") { Disk = disk });
            await DependentGuests.RefuseSavedAsync(command.Context, node.Url, disk);
        }

        await CheckAsync("db");
        await CheckAsync("unknown");
        Assert.Empty(command.Notes);

        node.OtherHosts.Add(new(2, "host2", "dead", 1, "http://127.0.0.1:9", "hsm", 0, "none", null, 0, Maintenance: false, "node"));
        await CheckAsync("db");
        await CheckAsync("db");
        Assert.Collection(command.Notes,
            note => Assert.Contains("unknown whether a guest on 'host2' is defined with this snapshot", note),
            note => Assert.Contains("unknown whether a guest on 'host2' is saved", note));
    }

    sealed class OneUser(GuestUserReply guest) : IGuestDefinitions
    {
        public Task<IReadOnlyList<DefinitionReply>> ListAsync() => throw new NotSupportedException();

        public Task<RecordStepReply> StepAsync(string name, RecordStep step) => throw new NotSupportedException();

        public Task<DefinitionStepReply> StepAsync(DefinitionStep step) => Task.FromResult(new DefinitionStepReply { Users = [guest] });
    }
}
