using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Guests;

/// <summary>Resumes or kills a guest that QEMU has paused.</summary>
public sealed partial class GuestWatch
{
    private readonly IStorageProbe storage;
    private StoragePause pause;
    private bool resuming, resumeAgain, killing;
    private string resumeTrouble = "", killed = "";

    private TimeSpan Now => clock.GetElapsedTime(0);

    // With the kill policy, the time in which a guest may be resumed counts from the last poll that saw it running, so frequent polls lose
    // less of it.
    private bool NeedsClosePolling => pause.IsPaused || resumeTrouble.Length > 0 || pause.Policy.Behavior is ResumeBehavior.Kill;

    /// <summary>Changes the policy. It also applies to a pause that is already in progress.</summary>
    public void Use(PausePolicy policy) => Post(() =>
    {
        pause = pause with { Policy = policy };
        Poll();
    });

    private void BeginPauses()
    {
        (resuming, resumeAgain, killing, resumeTrouble, killed) = (false, false, false, "", "");
        pause = pause.Interrupted();
    }

    private void ApplyRunState(BlockState polled, TimeSpan began)
    {
        var (wasPaused, any) = (pause.IsPaused, polled.Devices.Any(HasFailed));
        pause = pause.Observe(began, Now, polled.RunStatus, disks.Failed.Count > 0, any);
        if (polled.RunStatus == "running")
            resumeTrouble = "";
        if (pause.IsPaused && !wasPaused)
            instruments.Paused(byError: true);
        if (pause.Decide(Now) is PauseDecision.Kill)
            Kill();
        else if (polled.RunStatus == "io-error" && any && !resuming)
            Resume();
    }

    private void Resume()
    {
        if (session is not { } current || !disks.AllPausedHaveSpace)
            return;
        if (resuming)
        {
            resumeAgain = true;
            return;
        }
        resuming = true;
        if (pause.Decide(Now) is not PauseDecision.Try)
        {
            AskWhetherToResume(current, new Dictionary<VolumeKey, StorageHealth>(), Now);
            return;
        }
        var (failed, began) = (disks.Failed.Distinct().ToArray(), Now);
        Begin(async () =>
        {
            var decisions = await Task.WhenAll(failed.Select(ProbeAsync));
            return () => AskWhetherToResume(current, failed.Zip(decisions).ToDictionary(), began);
        }, current, FinishResume);
    }

    private void AskWhetherToResume(IGuestSession current, IReadOnlyDictionary<VolumeKey, StorageHealth> probed, TimeSpan began) =>
        Begin(async () =>
    {
        var before = runChanges;
        var (status, devices) = await current.RunStateAsync(stop);
        return () =>
        {
            var byError = devices.Any(HasFailed);
            var decision = ResumeRule.Decide(status, devices, disks.HasSpace, node => AfterError(node, probed, Now - began));
            // If the run state has changed, the probes belong to an earlier pause. The next poll evaluates the new one.
            if (byError && before != runChanges && decision is ResumeDecision.Continue)
                FinishResume("");
            else
                Resume(current, decision, byError, before == runChanges);
        };
    }, current, FinishResume);

    private StorageHealth? AfterError(string nodeName, IReadOnlyDictionary<VolumeKey, StorageHealth> probed, TimeSpan age) =>
        disks.VolumeOf(nodeName) is not { } volume ? null
        // Check the policy again: a slow probe may have outlasted the kill timeout.
        : pause.Decide(Now) switch
        {
            PauseDecision.Hold hold => new StorageHealth.Broken(hold.Reason),
            // R12: ignore an old probe result (QEMU was slow, or this process stalled): the host id may have been lost since.
            PauseDecision.Try when age <= 2 * options.ProbeTimeout && probed.TryGetValue(volume, out var decision) => decision,
            _ => new StorageHealth.Broken("its storage will be checked again shortly"),
        };

    /// <summary>Treats an exception or a timeout as broken storage.</summary>
    private async Task<StorageHealth> ProbeAsync(VolumeKey volume)
    {
        using var timeout = new CancellationTokenSource(options.ProbeTimeout, clock);
        using var stopping = stop.UnsafeRegister(source => ((CancellationTokenSource)source!).Cancel(), timeout);
        try
        {
            return await storage.ProbeAsync(volume, timeout.Token).AsTask().WaitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            return new StorageHealth.Broken($"its storage did not respond within {options.ProbeTimeout.TotalSeconds:0.#} s");
        }
        catch (Exception error)
        {
            MonitorTrace.PortFailed?.Invoke(error);
            return new StorageHealth.Broken(error.Message);
        }
    }

    private void Resume(IGuestSession current, ResumeDecision decision, bool byError, bool sameRun)
    {
        switch (decision)
        {
            case ResumeDecision.Continue:
                Begin(async () =>
                {
                    var sent = Now;
                    await current.ResumeAsync(stop);
                    return () =>
                    {
                        // The reply to cont only acknowledges the command; the RESUME event reports that the guest is running.
                        instruments.Resumed(byError);
                        if (byError)
                            pause = pause.Continued(sent);
                        FinishResume("");
                    };
                }, current, trouble => FinishResume($"its disks are ready, but the guest could not be resumed: {trouble}"));
                break;
            case ResumeDecision.Runs when sameRun:
                disks.Resumed();
                FinishResume("");
                break;
            case ResumeDecision.Leave leave:
                FinishResume(leave.Reason);
                break;
            default:
                FinishResume("");
                break;
        }
    }

    private void FinishResume(string trouble)
    {
        (resuming, resumeTrouble) = (false, trouble);
        if (!resumeAgain)
            return;
        resumeAgain = false;
        Resume();
    }

    private void Kill()
    {
        if (session is not { } current || killing)
            return;
        killing = true;
        Begin(async () =>
        {
            var before = runChanges;
            var (status, devices) = await current.RunStateAsync(stop);
            return () =>
            {
                // Another client may have resumed or paused the guest since the poll.
                var isSamePause = status == "io-error" && devices.Any(HasFailed) && before == runChanges;
                if (isSamePause && pause.Decide(Now) is PauseDecision.Kill decision)
                    Quit(current, decision.PausedFor);
                else
                    killing = false;
            };
        }, current, trouble => (killing, resumeTrouble) = (false, $"it was paused for too long, but could not be killed: {trouble}"));
    }

    private void Quit(IGuestSession current, TimeSpan pausedFor)
    {
        killed = $"killed by its policy: it was paused on a storage error for {pausedFor.TotalSeconds:0} s";
        instruments.Kills.Add(1);
        // R16: the failed requests are queued in the guest's device, not in the storage, so quitting does not wait for them.
        Begin(async () =>
        {
            await current.KillAsync(stop);
            return () => { };
        }, current, trouble => (killing, resumeTrouble) = (false, $"it was paused for too long, but could not be killed: {trouble}"));
    }

    private static bool HasFailed(DeviceStatus device) => device.IoStatus == "failed";
}
