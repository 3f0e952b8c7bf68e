using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Roles;

/// <summary>R26: delays each suspend until this host's SPM term has ended. It runs for the lifetime of the node.</summary>
/// <remarks>
/// Safety does not depend on it: if the host suspends anyway and resumes after its deadline, the kernel timer kills the node (R25).
/// </remarks>
/// <param name="mayExpect">Warn if no inhibitor is available.</param>
sealed class SleepWatch(ISleepInhibitor inhibitor, SleepGate gate, TimeProvider clock, ILogger log, bool mayExpect = true)
{
    /// <summary>logind suspends after 5 s (InhibitDelayMaxSec), even if locks are still held.</summary>
    public static readonly TimeSpan TermLimit = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Without this limit, a logind that dies before it reports the resume would keep this host from ever becoming SPM again.
    /// </summary>
    public static readonly TimeSpan AwakeLimit = TimeSpan.FromSeconds(60);

    public static readonly TimeSpan Again = TimeSpan.FromSeconds(60);

    /// <summary>A warning that an expected sleep inhibitor is unavailable; otherwise null.</summary>
    public string? Problem { get; private set; }

    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("sleep monitoring", Again, () => ConnectAndWatchAsync(stop), stop);

    /// <summary>It returns only after a failure, so it keeps its own warning, which ends as soon as it has an inhibitor again.</summary>
    async Task ConnectAndWatchAsync(CancellationToken stop)
    {
        try
        {
            using var manager = await inhibitor.ConnectAsync(stop);
            await WatchAsync(manager, stop);
        }
        catch (Exception failed) when (!stop.IsCancellationRequested)
        {
            Defects.Note(failed, "sleep monitoring");
            var problem = $"no sleep inhibitor: {failed.Message}";
            if (problem != Problem && mayExpect)
            {
                log.Warn(problem);
                Problem = problem;
            }
        }
        finally
        {
            gate.Open();
        }
    }

    async Task WatchAsync(ISleepManager manager, CancellationToken stop)
    {
        while (true)
        {
            await manager.InhibitAsync(stop);
            Problem = null;
            while (!await manager.NextAsync(stop))
            {
                // Ignore the resume from a suspend that began before the lock was taken.
            }
            log.Info("this machine is about to sleep; this node gives up the SPM role first");
            var ended = gate.CloseAsync();
            // This wait is not cancelled when the node stops, because the term must still end first.
            await Task.WhenAny(ended, Pause.ForAsync(TermLimit, clock, CancellationToken.None));
            log.Write(ended.IsCompleted ? LogLevel.Information : LogLevel.Warning, ended.IsCompleted ? "not SPM: this machine may sleep"
                : $"the term has not ended within {TermLimit.TotalSeconds:0} s; this machine sleeps anyway, "
                    + "and this process is killed if it wakes after its deadline");
            manager.Release();
            await AwakeAsync(manager, stop);
            gate.Open();
            log.Info("this machine is awake");
        }
    }

    async Task AwakeAsync(ISleepManager manager, CancellationToken stop)
    {
        using var limit = new CancellationTokenSource(AwakeLimit, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
        try
        {
            while (await manager.NextAsync(either.Token))
            {
                // Ignore a repeated suspend signal.
            }
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw new IOException(
                $"it announced that this machine is going to sleep, but did not report a wake-up within {AwakeLimit.TotalSeconds:0} s");
        }
    }
}
