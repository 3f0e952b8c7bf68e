using OvirtSpm.Api.Http;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.Disks;

public sealed class TargetRemovalTests
{
    [Fact]
    public async Task A_target_is_removed_by_the_domain_that_has_its_disk()
    {
        await using TestNode first = await TestNode.StartAsync(1), second = await TestNode.StartAsync(2);
        (first.Libvirt, second.Libvirt) = (new OneDisk("vda"), new OneDisk("vdb"));
        var context = new TestCommand(first, second).Context;

        Assert.Equal("vdb", (await TargetRemoval.RunAsync(context, new("vm", "vdb"), on: null)).Target);
        var refused = await Assert.ThrowsAsync<Refusal>(() => TargetRemoval.RunAsync(context, new("vm", "vdc"), on: null));
        Assert.Equal(RefusalCode.NotFound, refused.Code);
    }

    sealed class OneDisk(string target) : ILibvirtGuests
    {
        public async Task<PlugDiskReply> UnplugAsync(UnplugDiskRequest request) =>
            request.Disk == target ? new(request.Domain, target, Live: false) : throw Refusal.NotFound("no such disk.");

        public Task<LibvirtReply> HookAsync(LibvirtHookRequest request) => throw new NotSupportedException();

        public Task<PlugDiskReply> PlugAsync(PlugDiskRequest request) => throw new NotSupportedException();

        public Task<LibvirtReply> ImportAsync(ImportDisksRequest request) => throw new NotSupportedException();

        public Task<LibvirtReply> FollowMoveAsync(MovedDiskRequest request) => throw new NotSupportedException();

        public Task<LibvirtReply> PublishAsync() => throw new NotSupportedException();
    }
}
