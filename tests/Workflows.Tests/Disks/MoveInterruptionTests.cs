using OvirtSpm.Api.Http;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.Disks;

/// <summary>Operations between two domains, killed at each request and then repeated.</summary>
public sealed class MoveInterruptionTests
{
    [Fact]
    [Trait("sweep", "workflows")]
    public async Task A_move_ends_with_the_whole_chain_in_the_target_and_libvirt_updated()
    {
        await using var source = await TestNode.StartAsync(1);
        await using var target = await TestNode.StartAsync(2);
        var libvirt = new MovedDisks();
        target.Libvirt = libvirt;
        await TestCommand.InterruptEverywhereAsync(
            [source, target],
            prepare: () =>
            {
                libvirt.Volumes.Clear();
                return source.AddDiskAsync("db");
            },
            operation: async context =>
            {
                try
                {
                    await RunAsync(context, source, new MoveDiskRequest("d2") { Disk = "db" });
                }
                catch (Refusal gone) when (gone.Code == RefusalCode.NotFound)
                {
                    // The move of the killed run has completed.
                }
            },
            check: async () =>
            {
                await source.AssertVolumesAsync();
                await target.AssertVolumesAsync("db", "db@monday");
                await target.AssertDiskAsync("db", "monday");
                Assert.Contains((await target.AskAsync(new GetVolumeRequest("db"))).Volume, libvirt.Volumes);
            });
    }

    [Fact]
    [Trait("sweep", "workflows")]
    public async Task A_drain_ends_with_a_closed_and_empty_domain_and_libvirt_updated()
    {
        await using var source = await TestNode.StartAsync(1);
        await using var target = await TestNode.StartAsync(2);
        var libvirt = new MovedDisks();
        target.Libvirt = libvirt;
        await TestCommand.InterruptEverywhereAsync(
            [source, target],
            prepare: async () =>
            {
                libvirt.Volumes.Clear();
                await source.AddDiskAsync("db");
                await source.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 4 << 20, "cow", "debian"));
                await source.AskAsync(new VolumeChange.MakeTemplate { Volume = "debian" });
                await source.AskAsync(new VolumeChange.Protect(On: true) { Volume = "debian" });
            },
            operation: context => RunAsync(context, source, new DrainDomainRequest()),
            check: async () =>
            {
                await source.AssertVolumesAsync();
                Assert.Equal("closed", (await source.AskAsync(new GetDomainRequest())).Space.State);
                await target.AssertVolumesAsync("db", "db@monday", "debian");
                await target.AssertDiskAsync("db", "monday");
                Assert.True((await target.AskAsync(new GetVolumeRequest("debian"))).Protected);
                Assert.Contains((await target.AskAsync(new GetVolumeRequest("db"))).Volume, libvirt.Volumes);
            });
    }

    static async Task RunAsync(WorkflowContext context, TestNode source, DiskRequest request)
    {
        await using var node = context.Connect(source.Url);
        await new DiskRunner(context, node).RunAsync(request);
    }

    /// <summary>Records the disks whose definitions the host was asked to update.</summary>
    sealed class MovedDisks : ILibvirtGuests
    {
        public HashSet<string> Volumes { get; } = [];

        public Task<LibvirtReply> FollowMoveAsync(MovedDiskRequest request)
        {
            Volumes.Add(request.Disk);
            return Task.FromResult(new LibvirtReply(""));
        }

        public Task<LibvirtReply> HookAsync(LibvirtHookRequest request) => throw new NotSupportedException();

        public Task<PlugDiskReply> PlugAsync(PlugDiskRequest request) => throw new NotSupportedException();

        public Task<PlugDiskReply> UnplugAsync(UnplugDiskRequest request) => throw new NotSupportedException();

        public Task<LibvirtReply> ImportAsync(ImportDisksRequest request) => throw new NotSupportedException();

        public Task<LibvirtReply> PublishAsync() => throw new NotSupportedException();
    }
}
