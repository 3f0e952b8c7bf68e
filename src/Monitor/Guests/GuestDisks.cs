using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Guests;

/// <summary>Dispatches a guest's events to its disks, and sends their extend requests. Must be called only from the guest's loop.</summary>
internal sealed class GuestDisks(
    Func<NodeDescription, VolumeKey?> findVolume, IExtendRequests requests, GrowthRule policy, TimeProvider clock,
    MonitorInstruments instruments, GuestWatchOptions options, Action<Action> post, Action<GuestDisk, long> setThreshold, Action resume,
    Action attached)
{
    private readonly List<GuestDisk> disks = [];
    private IReadOnlyDictionary<string, string> below = new Dictionary<string, string>();

    public CancellationToken Stop { get; set; }

    public bool NeedPolling => disks.Any(disk => disk.Present && !disk.Attached || disk.Watch.NeedsPolling);

    public bool LackThreshold => disks.Any(disk => disk.Watch.Phase is DiskPhase.Unarmed);

    public bool WaitAtMaximum => disks.Any(disk => disk.Watch is { Phase: DiskPhase.Full, HasSpace: false });

    /// <summary>The first query for a disk's sizes is in flight.</summary>
    public bool AwaitSizes => disks.Any(disk => disk is { Attaching: true, Trouble: "" });

    public bool AllPausedHaveSpace => disks.All(disk => !disk.FoundPaused && (!disk.Attached || disk.Watch.HasSpace));

    /// <summary>The virtual size of each writable disk, keyed by its top volume.</summary>
    public IReadOnlyDictionary<VolumeKey, long> VirtualBytes { get; private set; } = new Dictionary<VolumeKey, long>();

    /// <summary>The uppermost volume of each writable disk whose top image is not a volume, as after an external snapshot.</summary>
    public IReadOnlyList<CoveredVolume> Covered { get; private set; } = [];

    /// <summary>The files that the guest or its block jobs write to, and that are not writable volumes.</summary>
    public IReadOnlyList<string> OtherTargets { get; private set; } = [];

    public DiskState[] Snapshot() => [.. disks.Select(disk => disk.Snapshot)];

    /// <summary>
    /// Whether a paused disk has space again: false if the loop has not seen the pause yet, null if the disk is not watched.
    /// </summary>
    public bool? HasSpace(string nodeName) =>
        OfNode(nodeName) is { } disk ? disk is { Attached: true, Watch: { Paused: true, HasSpace: true } } : null;

    /// <summary>The node's own evidence that a device is out of space. QEMU's highest write includes failed writes.</summary>
    public bool IsOutOfSpace(DeviceStatus device, BlockState polled, bool isStorageFull) =>
        OfNode(device.NodeName) is { Attached: true } disk
        && (isStorageFull || polled.HighestBytes.GetValueOrDefault(disk.NodeName) > disk.EndBeforePauseBytes);

    public void ThresholdPassed(GuestEvent.ThresholdPassed happened)
    {
        if (OfNode(happened.Node) is not { } disk)
            return; // not a watched disk
        disk.ThresholdTouched = true;
        if (!disk.Attached)
            return; // the size query is in flight; the disk will attach without a threshold
        instruments.ThresholdEvents.Add(1);
        var (threshold, beyond) = (Math.Max(0, happened.ThresholdBytes), Math.Max(0, happened.ExcessBytes));
        var end = threshold > long.MaxValue - beyond ? long.MaxValue : threshold + beyond;
        Step(disk, new DiskInput.ThresholdPassed(end), happened.Timestamp);
    }

    /// <returns>False if the node does not belong to a watched disk.</returns>
    public bool NoSpace(string nodeName, long timestamp)
    {
        if (OfNode(nodeName) is not { } disk)
            return false;
        if (!disk.Attached)
        {
            disk.FoundPaused = true;
            return true;
        }
        if (!disk.Watch.Paused)
            instruments.Paused(byError: false);
        Step(disk, new DiskInput.NoSpace(), timestamp);
        return true;
    }

    public void Resumed()
    {
        foreach (var disk in disks)
        {
            (disk.FoundPaused, disk.Failed, disk.EndBeforePauseBytes) = (false, false, disk.Watch.AllocatedBytes);
            Step(disk, new DiskInput.Resumed());
        }
    }

    public void Grew(VolumeKey volume, long allocatedBytes)
    {
        foreach (var disk in disks.Where(disk => disk.Volume == volume))
        {
            // After a refusal, another request (such as a held write's) may have extended the volume. The guest's wait still counts.
            if (disk.Watch.OpenRequest is null && allocatedBytes > disk.Watch.AllocatedBytes)
                CountExtend(disk, clock.GetTimestamp());
            Step(disk, new DiskInput.Grew(allocatedBytes));
        }
    }

    public void ThresholdSet(GuestDisk disk, long offsetBytes) => Step(disk, new DiskInput.ThresholdSet(offsetBytes));

    public void ThresholdFailed(GuestDisk disk, string reason) => Step(disk, new DiskInput.ThresholdFailed(reason));

    public void BeginPoll()
    {
        foreach (var disk in disks)
            disk.ThresholdTouched = false;
    }

    public void ApplyPoll(BlockState polled)
    {
        below = polled.Below;
        HashSet<GuestDisk> present = [];
        foreach (var node in polled.Nodes.Values.Where(node => !node.ReadOnly))
            if (findVolume(node) is { } volume)
                present.Add(Find(volume, node));

        foreach (var disk in disks.Where(disk => disk.Present && !present.Contains(disk)))
            Detach(disk, $"node {disk.NodeName} no longer exists: the disk was removed or replaced");
        foreach (var disk in disks.Except(present))
            disk.HasLeft = true;

        foreach (var disk in disks.Where(disk => disk.Attached))
            Step(disk, new DiskInput.Polled(polled.HighestBytes.TryGetValue(disk.NodeName, out var highest) ? highest : null,
                disk.ThresholdTouched ? null : polled.Nodes[disk.NodeName].WriteThresholdBytes));
        ReadTops(polled);
    }

    private void ReadTops(BlockState polled)
    {
        Dictionary<VolumeKey, long> sizes = [];
        List<CoveredVolume> covered = [];
        List<NodeDescription> targets = [];
        foreach (var device in polled.Devices.Where(device => !device.ReadOnly))
        {
            if (polled.BottomOf(device) is not { } top)
                continue;
            if (device.JobTarget is { } file)
                targets.Add(NodeDescription.UnderDevice("", file, readOnly: false));
            if (findVolume(top) is { } volume)
            {
                sizes[volume] = device.VirtualBytes;
                continue;
            }
            targets.Add(top);
            var under = polled.BackingOf(device.NodeName).Select(findVolume).OfType<VolumeKey>().Take(1);
            covered.AddRange(under.Select(key => new CoveredVolume(key.Volume, top.OpenPath)));
        }
        OtherTargets = [.. targets.Where(target => findVolume(target) is null).Select(target => target.OpenPath).OfType<string>()];
        (VirtualBytes, Covered) = (sizes, covered);
    }

    public void ForgetSizes()
    {
        disks.RemoveAll(disk => !disk.Present);
        DetachAll("its sizes are being refreshed");
    }

    public void DetachAll(string reason)
    {
        foreach (var disk in disks)
            Detach(disk, reason);
    }

    /// <summary>Marks the disks on which the guest is paused.</summary>
    public void ApplyFaults(IReadOnlyList<DeviceFault> faults)
    {
        foreach (var disk in disks.Where(disk => disk.Present))
        {
            var own = faults.Where(fault => OfNode(fault.NodeName) == disk).ToList();
            disk.Failed = own.Exists(fault => fault.Kind is not FaultKind.NoSpace);
            if (own.Exists(fault => fault.Kind is FaultKind.NoSpace) && !disk.Watch.Paused)
                NoSpace(disk.NodeName, clock.GetTimestamp());
        }
    }

    private GuestDisk? OfNode(string nodeName)
    {
        var bottom = BlockState.Bottom(below, nodeName);
        return disks.Find(disk => disk.Present && disk.NodeName == bottom);
    }

    private GuestDisk Find(VolumeKey volume, NodeDescription node)
    {
        if (disks.Find(disk => disk.Present && disk.Volume == volume && disk.NodeName == node.NodeName) is { } known)
        {
            if (!known.Attached && !known.Attaching)
                Attach(known, node);
            return known;
        }
        // R51: the volume may have been reduced while it was read-only, and a watch never lowers its sizes.
        disks.RemoveAll(disk => disk.HasLeft && disk.Volume == volume);
        var disk = disks.Find(disk => !disk.Present && disk.Volume == volume);
        if (disk is null)
            disks.Add(disk = new(volume, node.NodeName, policy, options.ImplausibleBytes, clock));
        (disk.Present, disk.NodeName) = (true, node.NodeName);
        Attach(disk, node);
        return disk;
    }

    private void Attach(GuestDisk disk, NodeDescription node)
    {
        (disk.Attaching, disk.ThresholdTouched) = (true, false);
        AttachAsync(disk, ++disk.Attachment, node.WriteThresholdBytes ?? 0);
    }

    private async void AttachAsync(GuestDisk disk, int attachment, long armedBytes)
    {
        using var timeout = new CancellationTokenSource(options.RequestTimeout, clock);
        using var stopping = Stop.UnsafeRegister(source => ((CancellationTokenSource)source!).Cancel(), timeout);
        VolumeSizes? sizes = null;
        var reason = "the volume is not active on this host";
        try
        {
            sizes = await requests.SizesAsync(disk.Volume, timeout.Token).AsTask().WaitAsync(timeout.Token);
        }
        catch (Exception error)
        {
            MonitorTrace.PortFailed?.Invoke(error);
            reason = $"the volume's sizes could not be read: {error.Message}";
        }
        post(() => Attached(disk, attachment, sizes, reason, armedBytes));
    }

    private void Attached(GuestDisk disk, int attachment, VolumeSizes? sizes, string reason, long armedBytes)
    {
        if (!disk.Present || disk.Attachment != attachment)
            return; // the disk was detached since the query
        disk.Attaching = false;
        disk.Trouble = sizes is null ? reason : "";
        if (sizes is not { } known)
            return; // the next poll retries
        disk.Attached = true;
        Step(disk, new DiskInput.Attached(disk.NodeName, known, disk.ThresholdTouched ? 0 : armedBytes));
        disk.EndBeforePauseBytes = disk.Watch.AllocatedBytes;
        attached();
        if (!disk.FoundPaused)
            return;
        disk.FoundPaused = false;
        NoSpace(disk.NodeName, clock.GetTimestamp());
    }

    private void Detach(GuestDisk disk, string reason)
    {
        (disk.Present, disk.Attached, disk.Attaching, disk.FoundPaused, disk.Failed, disk.Trouble) = (false, false, false, false, false, "");
        disk.Attachment++;
        Step(disk, new DiskInput.Detached(reason));
    }

    private void Step(GuestDisk disk, DiskInput input, long? timestamp = null)
    {
        foreach (var effect in disk.Step(input, timestamp ?? clock.GetTimestamp()))
        {
            switch (effect)
            {
                case DiskEffect.SetThreshold set:
                    setThreshold(disk, set.OffsetBytes);
                    break;
                case DiskEffect.AskExtend ask:
                    disk.NeededSince ??= timestamp ?? clock.GetTimestamp();
                    AskAsync(disk, ask);
                    break;
                case DiskEffect.RetryLater later:
                    RetryAsync(disk, later);
                    break;
                case DiskEffect.Resume:
                    resume();
                    break;
            }
        }
    }

    private async void AskAsync(GuestDisk disk, DiskEffect.AskExtend ask)
    {
        var answer = await AnswerAsync(disk.Volume, ask.AbsoluteBytes);
        var answered = clock.GetTimestamp();
        post(() => Answered(disk, ask.Request, answer, answered));
    }

    /// <summary>Treats an exception or a timeout as a refusal, so that it cannot stop the watch of the other disks.</summary>
    private async Task<ExtendAnswer> AnswerAsync(VolumeKey volume, long absoluteBytes)
    {
        using var timeout = new CancellationTokenSource(options.RequestTimeout, clock);
        using var stopping = Stop.UnsafeRegister(source => ((CancellationTokenSource)source!).Cancel(), timeout);
        try
        {
            return await requests.AskAsync(volume, absoluteBytes, timeout.Token).AsTask().WaitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            return new ExtendAnswer.Refused($"no response within {options.RequestTimeout.TotalSeconds:0.#} s; is there an SPM?");
        }
        catch (Exception error)
        {
            MonitorTrace.PortFailed?.Invoke(error);
            return new ExtendAnswer.Refused(error.Message);
        }
    }

    private void Answered(GuestDisk disk, long request, ExtendAnswer answer, long answered)
    {
        var isOpen = disk.Watch.OpenRequest == request;
        DiskInput input = answer switch
        {
            ExtendAnswer.Extended extended => new DiskInput.Extended(request, extended.AllocatedBytes),
            ExtendAnswer.Refused refused => new DiskInput.Refused(request, refused.Reason),
            _ => throw new InvalidOperationException("a closed set of answers"),
        };
        if (isOpen && answer is ExtendAnswer.Extended)
            CountExtend(disk, answered);
        if (isOpen && answer is ExtendAnswer.Refused)
            disk.WasRefused = true;
        if (isOpen)
            instruments.Extended(granted: answer is ExtendAnswer.Extended);
        Step(disk, input);
    }

    private void CountExtend(GuestDisk disk, long answered)
    {
        if (disk.NeededSince is not { } since)
            return; // the disk was not waiting for space
        var took = clock.GetElapsedTime(since, answered);
        disk.NeededSince = null;
        disk.CountExtend(took);
        instruments.ExtendLatency.Record(took.TotalSeconds);
    }

    private async void RetryAsync(GuestDisk disk, DiskEffect.RetryLater later)
    {
        try
        {
            await Task.Delay(options.Retry.After(later.Failures), clock, Stop);
        }
        catch (OperationCanceledException)
        {
            return;
        }
        post(() => Step(disk, new DiskInput.RetryDue(later.Request)));
    }
}
