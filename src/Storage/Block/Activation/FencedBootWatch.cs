using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>R40, C18: ends this host's service of volumes as soon as the metadata shows that its boot was fenced.</summary>
/// <remarks>
/// An agent may control the wrong machine, or call a suspended one "off". A host that returns within 8 T still holds its host id, so
/// nothing but the tag tells it that its guests may have been started elsewhere.
/// </remarks>
sealed class FencedBootWatch(Membership membership, ActivationMaps maps, VolumeActivator activator, TimeProvider clock, ILogger log)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>A gap in the renewals lasts, or has ended less than 3 T ago. The SPM's commit may still be on its way then.</summary>
    bool MayBeFenced => membership.Keeper is not { } keeper || keeper.SteadyFor < 3 * keeper.Timing.IoTimeout;

    public async Task RunAsync(CancellationToken stop)
    {
        var reading = Task.CompletedTask;
        while (!maps.Fenced.IsCompleted)
        {
            if (stop.IsCancellationRequested)
            {
                return;
            }
            // A read that hangs gets no second one, and must not hide what another reader finds.
            if (reading.IsCompleted && MayBeFenced && activator.Active.Count > 0)
            {
                reading = ReadAsync().NoteDefects("looking for this boot's fence");
            }
            await Task.WhenAny(maps.Fenced, Ticker.PauseAsync(Interval, clock, stop));
        }
        if (!membership.ControlArea.Halt.IsWithdrawal)
        {
            log.Error(FencedHost.Explain("this host"));
        }
        while (!await TryDropAsync() && !stop.IsCancellationRequested)
        {
            await Pause.ForAsync(Interval, clock, stop);
        }
    }

    async Task ReadAsync()
    {
        try
        {
            await maps.IsFencedAsync();
        }
        catch (Exception failed) when (failed is IOException or ObjectDisposedException)
        {
            // The lease renewals report failed storage.
        }
    }

    async Task<bool> TryDropAsync()
    {
        try
        {
            return await activator.Shutdown.DropFencedAsync();
        }
        catch (IOException failed)
        {
            log.Warn($"a volume could not be taken away from its guest: {failed.Message}");
            return false;
        }
    }
}
