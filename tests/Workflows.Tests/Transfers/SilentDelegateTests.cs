using OvirtSpm.Api.Channels;
using OvirtSpm.Api.Tasks;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Workflows.Tests.Transfers;

/// <summary>A node that was killed while it moved the data of a transfer must not keep the disk from its guest for long.</summary>
public sealed class SilentDelegateTests
{
    const int Size = 4096;

    static readonly TimeSpan BeyondSilence = NodeTransfers.SilenceLimit + TimeSpan.FromSeconds(5);

    readonly ManualClock clock = new();
    readonly Download download;
    readonly Task downloading;

    public SilentDelegateTests()
    {
        download = new Download(NodeTransfers.IdleLimit, clock);
        downloading = download.RunAsync(new MemoryDisk(Size), Size, () => true, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task A_download_ends_when_its_host_falls_silent()
    {
        await AskAsync(DelegationSteps.Confirm, 0);

        clock.Pass(BeyondSilence);

        var ended = await Assert.ThrowsAsync<Refusal>(() => downloading.WaitAsync(Hang.Limit));
        Assert.Contains("silent for 60 s", ended.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_upload_ends_when_its_host_falls_silent()
    {
        var upload = new Upload(Size, NodeTransfers.IdleLimit, clock);
        var uploading = upload.RunAsync(new MemoryDisk(Size), () => true, new Progress<double>(), TestContext.Current.CancellationToken);
        await Delegations.AnswerAsync(upload, new DelegationRequest(DelegationSteps.Confirm, "", "writer"), () => { });
        // The rollback need not wait for the writer.
        upload.Release("writer");

        clock.Pass(BeyondSilence);

        var ended = await Assert.ThrowsAsync<Refusal>(() => uploading.WaitAsync(Hang.Limit));
        Assert.Contains("silent for 60 s", ended.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_may_pause_during_a_download_and_after_its_last_read()
    {
        var disk = DelegatedDownload.Start(new MemoryDisk(Size), AskAsync, clock);
        await PassAsync(BeyondSilence, timers: 2);
        await disk.DisposeAsync();
        await PassAsync(BeyondSilence, timers: 1);

        download.Finish();

        await downloading.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task Keepalives_do_not_keep_the_download_of_an_idle_client_open()
    {
        await using var disk = DelegatedDownload.Start(new MemoryDisk(Size), AskAsync, clock);

        await PassAsync(NodeTransfers.IdleLimit + TimeSpan.FromSeconds(5), timers: 2);

        var ended = await Assert.ThrowsAsync<Refusal>(() => downloading.WaitAsync(Hang.Limit));
        Assert.Contains("no request arrived", ended.Message, StringComparison.Ordinal);
    }

    Task AskAsync(string step, long bytes) => Delegations.AnswerAsync(download, new DelegationRequest(step, ""), () => { });

    /// <summary>Lets each loop run before the next five seconds pass.</summary>
    async Task PassAsync(TimeSpan time, int timers)
    {
        for (var second = 0; second < time.TotalSeconds; second += 5)
        {
            clock.Pass(TimeSpan.FromSeconds(5));
            await AsyncWait.UntilAsync(() => clock.Timers == timers || downloading.IsCompleted);
        }
    }
}
