using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Guests;

/// <summary>Resumes or kills a guest that QEMU has paused.</summary>
public sealed partial class GuestWatch
{
    private readonly IStorageProbe storage;
    private readonly Func<NodeDescription, VolumeKey?> findVolume;
    private readonly PauseCauses causes = new();
    private StoragePause pause;
    private bool resuming, resumeAgain, killing;
    private string resumeTrouble = "", killed = "";

    /// <summary>Finds the volumes that are active only for reading. They are never extended, but are probed after an error.</summary>
    public Func<NodeDescription, VolumeKey?> FindReadOnly { get; init; } = _ => null;

    /// <summary>Recognizes a volume of the pool that is no longer active. Its guest's policy still applies.</summary>
    public Func<NodeDescription, VolumeKey?> FindLost { get; init; } = _ => null;

    private TimeSpan Now => clock.GetElapsedTime(0);

    // With the kill policy, the time in which a guest may be resumed counts from the last poll that saw it running, so frequent polls lose
    // less of it.
    private bool NeedsClosePolling => pause.IsPaused || resumeTrouble.Length > 0 || pause.Policy.Behavior is ResumeBehavior.Kill;

    /// <summary>A guest that waits for space on a volume that this host has lost no longer merely waits.</summary>
    private List<DeviceFault> Faults =>
    [
        .. causes.Faults.Select(one => one.Kind is FaultKind.NoSpace && IsLost(one) ? one with { Kind = FaultKind.Unknown } : one),
    ];

    private bool HasFailed => Faults.Any(fault => fault.Kind is not FaultKind.NoSpace);

    /// <summary>The guest waits for space, or the watch cannot rule that out.</summary>
    private bool MayWaitForSpace => Faults.Any(fault => fault.Kind is not FaultKind.Failed);

    /// <summary>The volumes under the devices whose I/O has failed, or may have.</summary>
    private VolumeKey[] FailedVolumes =>
    [
        .. Faults.Where(fault => fault.Kind is not FaultKind.NoSpace).Select(fault => VolumeUnder(fault.NodeName))
            .OfType<VolumeKey>().Distinct(),
    ];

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
        causes.Reset();
    }

    /// <summary>The uppermost volume in the chain of a device's node; null if the chain has none that the guest may use.</summary>
    private VolumeKey? VolumeUnder(string nodeName)
    {
        if (lastPoll?.Devices.FirstOrDefault(one => one.NodeName == nodeName) is not { } device || lastPoll.BottomOf(device) is not { } top)
            return null;
        if (findVolume(top) is { } volume)
            return volume;
        // R11: a guest must not retry its writes on a volume that this host may only read.
        if (FindReadOnly(top) is { } readable)
            return device.ReadOnly ? readable : null;
        return FindLost(top)
            ?? lastPoll.BackingOf(nodeName).Select(layer => findVolume(layer) ?? FindReadOnly(layer)).FirstOrDefault(key => key.HasValue);
    }

    private bool IsLost(DeviceFault fault) =>
        lastPoll?.Devices.FirstOrDefault(one => one.NodeName == fault.NodeName) is { } device && lastPoll.BottomOf(device) is { } top
        && (findVolume(top) ?? FindReadOnly(top)) is null && FindLost(top) is not null;

    /// <summary>A pause whose error was missed can be judged once the sizes of the disks are known.</summary>
    private void PollIfPaused()
    {
        if (runStatus == "io-error")
            Poll();
    }

    private void ApplyError(GuestEvent.IoError error)
    {
        if (!error.IsNoSpace && PauseCauses.DeviceOf(error, lastPoll) is { } failed && VolumeUnder(failed.NodeName) is { } volume)
            error = error with { IsNoSpace = requests.HasJustDroppedWrites(volume) };
        // The disk may have been hotplugged since the last poll.
        if (causes.Report(error, lastPoll) is not { } device || error.IsNoSpace && !disks.NoSpace(device.NodeName, error.Timestamp))
            Poll();
        // QEMU 10 delays repeated errors, so this one may arrive when the guest is already paused, or runs again.
        else if (!polling)
            pollTimer!.Change(options.UnarmedPollInterval, Timeout.InfiniteTimeSpan);
    }

    private void ApplyRunState(BlockState polled, TimeSpan began, bool isStorageFull)
    {
        causes.Judge(polled, disks.AwaitSizes ? null : device => disks.IsOutOfSpace(device, polled, isStorageFull));
        if (polled.RunStatus == "running")
            disks.Resumed();
        else
            disks.ApplyFaults(causes.Faults);

        var (wasPaused, any) = (pause.IsPaused, HasFailed);
        pause = pause.Observe(began, Now, polled.RunStatus, FailedVolumes.Length > 0, any);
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
        var (failed, began) = (FailedVolumes, Now);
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
        var status = await current.RunStatusAsync(stop);
        return () =>
        {
            var decision = ResumeRule.Decide(
                status, Faults, disks.HasSpace, node => AfterError(node, probed, Now - began), pause.Policy.Behavior);
            // If the run state has changed, the probes belong to an earlier pause. The next poll evaluates the new one.
            var isOutdated = HasFailed && before != runChanges;
            if (decision is ResumeDecision.Continue && (isOutdated || causes.AwaitsPoll || causes.Faults.Count == 0))
                FinishResume("");
            else
                Resume(current, decision, HasFailed, before == runChanges);
        };
    }, current, FinishResume);

    private StorageHealth? AfterError(string nodeName, IReadOnlyDictionary<VolumeKey, StorageHealth> probed, TimeSpan age) =>
        VolumeUnder(nodeName) is not { } volume ? null
        // Check the policy again: a slow probe may have outlasted the kill timeout.
        : pause.Decide(Now) switch
        {
            PauseDecision.Hold hold => new StorageHealth.Broken(hold.Reason),
            // R12: ignore an old probe result (QEMU was slow, or this process stalled): the host id may have been lost since.
            PauseDecision.Try when age <= 2 * options.ProbeTimeout && probed.TryGetValue(volume, out var decision) => decision,
            _ => new StorageHealth.Broken("its storage will be checked again shortly"),
        };

    /// <summary>Storage that does not respond is not full but broken, which the probe then finds.</summary>
    private async Task<bool> IsStorageFullAsync()
    {
        try
        {
            return await requests.IsStorageFullAsync(stop).AsTask().WaitAsync(options.ProbeTimeout, clock, stop);
        }
        catch (Exception error) when (error is not OperationCanceledException)
        {
            MonitorTrace.PortFailed?.Invoke(error);
            return false;
        }
    }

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
        var (before, doubtful) = (runChanges, MayWaitForSpace ? FailedVolumes : []);
        Begin(async () =>
        {
            // G9: if the storage works, such a guest merely waits for space, and must not be killed.
            var probed = await Task.WhenAll(doubtful.Select(ProbeAsync));
            var isSpared = probed.Length > 0 && probed.All(health => health is StorageHealth.Healthy);
            var status = await current.RunStatusAsync(stop);
            return () =>
            {
                killing = false;
                // Another client may have resumed or paused the guest since the poll.
                if (status != "io-error" || !HasFailed || before != runChanges || pause.Decide(Now) is not PauseDecision.Kill decision)
                    return;
                if (!isSpared)
                {
                    Quit(current, decision.PausedFor);
                    return;
                }
                pause = pause.Spared(Now);
                Resume();
            };
        }, current, trouble => (killing, resumeTrouble) = (false, $"it was paused for too long, but could not be killed: {trouble}"));
    }

    private void Quit(IGuestSession current, TimeSpan pausedFor)
    {
        killing = true;
        killed = $"killed by its policy: it was paused on a storage error for {pausedFor.TotalSeconds:0} s";
        instruments.Kills.Add(1);
        // R16: the failed requests are queued in the guest's device, not in the storage, so quitting does not wait for them. It
        // waits only for the reconnect delay of a lost NBD socket.
        Begin(async () =>
        {
            await current.KillAsync(stop);
            return () => { };
        }, current, trouble => (killing, resumeTrouble) = (false, $"it was paused for too long, but could not be killed: {trouble}"));
    }
}
