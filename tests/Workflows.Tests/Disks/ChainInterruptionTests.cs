using System.Text.RegularExpressions;
using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.Disks;

/// <summary>Operations with several steps in one domain, killed at each request and then repeated.</summary>
public sealed class ChainInterruptionTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait("sweep", "workflows")]
    public async Task A_clone_leaves_one_copy_and_no_temporary_snapshot(bool isRunning, bool hasRequestId)
    {
        await using var node = await TestNode.StartAsync();
        var request = new CloneDiskRequest("copy") { Disk = "db", Request = hasRequestId ? DiskSteps.NewId() : null };
        await InterruptAsync(node, isRunning, async (context, client) =>
        {
            try
            {
                await new DiskRunner(context, client).RunAsync(request);
            }
            catch (Refusal done) when (done.Reason == UniqueNames.InUse && !hasRequestId)
            {
                // Without a request id, the copy of the killed run is just another disk with that name.
            }
            await FollowAdviceAsync(context, client, string.Join(' ', context.Progress.Details.Notes));
        }, async () =>
        {
            await node.AssertVolumesAsync("db", "db@monday", "copy");
            await node.AssertDiskAsync("db", "monday");
            await node.AssertDiskAsync("copy");
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("sweep", "workflows")]
    public async Task A_compaction_keeps_the_content_and_leaves_no_temporary_snapshot(bool isRunning)
    {
        await using var node = await TestNode.StartAsync();
        await InterruptAsync(node, isRunning, async (context, client) =>
        {
            var request = new CompactDiskRequest { Disk = "db" };
            try
            {
                await new DiskRunner(context, client).RunAsync(request);
            }
            catch (Refusal unlabeled) when (unlabeled.Message.Contains("not marked as temporary"))
            {
                await FollowAdviceAsync(context, client, unlabeled.Message);
                await new DiskRunner(context, client).RunAsync(request);
            }
        }, async () =>
        {
            await node.AssertVolumesAsync("db", "db@monday");
            await node.AssertDiskAsync("db", "monday");
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("sweep", "workflows")]
    public async Task A_collapse_merges_every_layer(bool isRunning)
    {
        await using var node = await TestNode.StartAsync();
        await InterruptAsync(node, isRunning, async (context, client) =>
        {
            if ((await client.AskAsync(new GetVolumeRequest("db"))).Parent is not null)
            {
                await new VolumeMerge(context, client).RunAsync(new VolumeChange.Collapse { Volume = "db" }, pull: false, 0);
            }
        }, () => node.AssertDiskAsync("db"), secondSnapshot: "tuesday");
    }

    /// <summary>A snapshot that was not labeled in time may be a user's, so only the user may delete it.</summary>
    static async Task FollowAdviceAsync(WorkflowContext context, NodeClient client, string message)
    {
        if (Regex.Match(message, @"'spm snapshot delete (\S+) (\S+)'") is { Success: true, Groups: var words })
        {
            await new DiskRunner(context, client).RunAsync(new DeleteSnapshotRequest(words[2].Value) { Disk = words[1].Value });
        }
    }

    static Task InterruptAsync(
        TestNode node, bool isRunning, Func<WorkflowContext, NodeClient, Task> operation, Func<Task> check, string? secondSnapshot = null)
    {
        RunningDisk? guest = null;
        return TestCommand.InterruptEverywhereAsync(
            [node],
            prepare: async () =>
            {
                await node.AddDiskAsync("db");
                if (secondSnapshot is not null)
                {
                    await node.AskAsync(new VolumeChange.CreateSnapshot(secondSnapshot) { Volume = "db" });
                }
                guest = isRunning ? RunningDisk.On(node) : null;
            },
            operation: async context =>
            {
                await using var client = context.Connect(node.Url);
                await operation(context, client);
            },
            check: async () =>
            {
                Assert.Equal(isRunning, guest?.Kinds.Contains("merge") == true);
                await check();
            });
    }
}
