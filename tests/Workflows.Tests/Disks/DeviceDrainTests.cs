using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.Disks;

public sealed class DeviceDrainTests
{
    [Theory]
    [InlineData("spm-drain", true)]
    [InlineData("spm-drain-2", true)]
    [InlineData("spm-drain-before-the-swap", false)]
    public async Task A_drain_mentions_only_the_snapshots_that_an_earlier_drain_may_have_taken(string name, bool isMentioned)
    {
        await using var node = await TestNode.StartAsync();
        await node.AddDiskAsync("db");
        await node.AskAsync(new VolumeChange.CreateSnapshot(name) { Volume = "db" });
        node.Intercept = request => request is DrainDeviceRequest ? new DrainDeviceReply("/dev/old", 0, 0, []) : null;
        var command = new TestCommand([node]);
        await using var client = command.Context.Connect(node.Url);

        await new DiskRunner(command.Context, client).RunAsync(new DrainLunRequest("/dev/old"));

        await node.AssertDiskAsync("db", name, "monday");
        Assert.Equal(isMentioned, command.Notes.Any(note => note.Contains($"spm snapshot delete db {name}", StringComparison.Ordinal)));
    }

    [Fact]
    [Trait("sweep", "workflows")]
    public async Task An_interrupted_drain_of_a_LUN_is_completed_by_repeating_it()
    {
        await using var node = await TestNode.StartAsync();
        var isMoved = false;
        IReadOnlyList<string> notes = [];
        await TestCommand.InterruptEverywhereAsync(
            [node],
            prepare: async () =>
            {
                isMoved = false;
                await node.AddDiskAsync("db");
                var written = (await node.AskAsync(new GetVolumeRequest("db"))).Volume;
                RunningDisk.On(node);
                var guest = node.Intercept;
                node.Intercept = request => request is DrainDeviceRequest ? Drain(written) : guest(request);
            },
            operation: async context =>
            {
                await using var client = context.Connect(node.Url);
                await new DiskRunner(context, client).RunAsync(new DrainLunRequest("/dev/old"));
                notes = context.Progress.Details.Notes;
            },
            check: async () =>
            {
                Assert.True(isMoved);
                // A drain that dies before it has labeled its snapshot leaves it to the user.
                var isUnlabeled = (await node.VolumesAsync()).Any(volume => volume is { Alias: "db@spm-drain", Temporary: null });
                await node.AssertDiskAsync("db", isUnlabeled ? ["spm-drain", "monday"] : ["monday"]);
                Assert.Equal(isUnlabeled, notes.Any(note => note.Contains("spm snapshot delete db spm-drain", StringComparison.Ordinal)));
            });

        // The SPM moves the volume that the guest writes to as soon as a snapshot has made it read-only.
        DrainDeviceReply Drain(string written)
        {
            if (isMoved)
            {
                return new("/dev/old", MovedBytes: 0, LeftBytes: 0, []);
            }
            isMoved = node.AskAsync(new GetVolumeRequest(written)).Result.Role == "internal";
            return isMoved ? new("/dev/old", 1, 0, []) : new("/dev/old", 0, 1, [new(written, "it is active.", IsWritten: true)]);
        }
    }
}
