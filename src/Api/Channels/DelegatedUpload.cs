using OvirtSpm.Api.Tasks;
using OvirtSpm.Coordination;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Api.Channels;

/// <summary>An upload that this host writes to the storage. The SPM allocates the volume, and publishes it or rolls it back.</summary>
sealed class DelegatedUpload(long sizeBytes, DelegationStep ask, Func<bool> holdsHostId, TimeProvider clock) : IChannelDisk
{
    /// <summary>How often the SPM learns of the progress, and this host of a cancellation.</summary>
    static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    /// <summary>The reports keep the SPM's session open, so the idle limit applies here.</summary>
    readonly Upload upload = new(sizeBytes, NodeTransfers.IdleLimit, clock);
    readonly CancellationTokenSource ending = new();
    Task running = Task.CompletedTask;

    /// <summary>The SPM's refusal that ended the upload.</summary>
    volatile Refusal? lost;

    public long SizeBytes => sizeBytes;

    public async Task OpenAsync(IDelegatedStorage storage, ImageLayer target)
    {
        var held = await storage.HoldAsync(target, bytes => ask(DelegationSteps.Grow, bytes), MayWrite);
        try
        {
            // R55: a rollback that begins after this reply finds this host's map entry.
            await ask(DelegationSteps.Confirm);
        }
        catch
        {
            await held.Release();
            throw;
        }
        running = RunAsync(held);
    }

    public Task TransferAsync(DiskPiece piece) => ExplainAsync(async () =>
    {
        await upload.WriteAsync(piece, ending.Token);
        // In a directory, the SPM ends an upload that reaches the reserve. The next report would come too late for that.
        await ask(DelegationSteps.Confirm, upload.Progress.ReceivedBytes);
    });

    public Task CompleteAsync() => ExplainAsync(() =>
    {
        upload.Finish();
        return running;
    });

    public async Task AbandonAsync()
    {
        ending.Cancel();
        await Task.WhenAny(running);
    }

    public async ValueTask DisposeAsync() => await AbandonAsync();

    async Task RunAsync(HeldVolume held)
    {
        using var written = new CancellationTokenSource();
        var reporting = ReportAsync(written.Token);
        var outcome = DelegationSteps.Abandon;
        try
        {
            try
            {
                await upload.RunAsync(held.Disk, () => true, new Progress<double>(), ending.Token);
            }
            finally
            {
                // R13: no write is in flight any more.
                await held.Release();
            }
            outcome = DelegationSteps.Complete;
        }
        finally
        {
            written.Cancel();
            await reporting;
            // An SPM that does not learn of a failure rolls the upload back after its idle limit.
            await (outcome == DelegationSteps.Complete ? ask(outcome) : Task.WhenAny(ask(outcome)));
        }
    }

    async Task ReportAsync(CancellationToken stop)
    {
        try
        {
            await Pause.ForAsync(ReportInterval, clock, stop);
            while (!stop.IsCancellationRequested)
            {
                await ask(DelegationSteps.Confirm, upload.Progress.ReceivedBytes);
                await Pause.ForAsync(ReportInterval, clock, stop);
            }
        }
        catch (Refusal refusal)
        {
            lost = refusal;
            ending.Cancel();
        }
    }

    bool MayWrite()
    {
        ending.Token.ThrowIfCancellationRequested();
        return holdsHostId() ? true : throw Refusal.Unavailable(
            "this host has not renewed its lease in time, so it stopped writing the new volume. Check its storage, then start again.");
    }

    async Task ExplainAsync(Func<Task> act)
    {
        try
        {
            await act();
        }
        catch (Exception failed) when (failed is Refusal or OperationCanceledException && lost is { } cause)
        {
            throw new Refusal(cause.Code, cause.Message).Because(cause.Reason);
        }
    }
}
