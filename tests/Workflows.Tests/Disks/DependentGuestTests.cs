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

    sealed class OneUser(GuestUserReply guest) : IGuestDefinitions
    {
        public Task<IReadOnlyList<DefinitionReply>> ListAsync() => throw new NotSupportedException();

        public Task<DefinitionReply> StartAsync(string name) => throw new NotSupportedException();

        public Task<DefinitionStepReply> StepAsync(DefinitionStep step) => Task.FromResult(new DefinitionStepReply { Users = [guest] });
    }
}
