using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Files.Tests;

public sealed class PendingReadsTests
{
    [Fact]
    public async Task An_idle_share_makes_no_progress_and_neither_does_one_with_a_directory_that_hangs()
    {
        var clock = new ManualClock();
        var (reads, hung, next) = (new PendingReads(clock), new TaskCompletionSource<int>(), new TaskCompletionSource<int>());
        Assert.False(reads.AreAdvancing);

        var first = reads.TrackAsync(hung.Task);
        Assert.True(reads.AreAdvancing);
        clock.Pass(PendingReads.StuckAfter);
        var second = reads.TrackAsync(next.Task);
        Assert.False(reads.AreAdvancing);

        hung.SetResult(1);
        await first;
        Assert.True(reads.AreAdvancing);
        next.SetResult(2);
        await second;
        Assert.False(reads.AreAdvancing);
    }
}
