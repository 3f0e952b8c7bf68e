using OvirtSpm.Coordination;
using OvirtSpm.Guests.Live.Flows;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Guests.Live;

/// <summary>
/// Resumes interrupted guest operations, which it finds in saved task notes, in marks that name this host, and in half-merged snapshots.
/// </summary>
/// <param name="hasGuests">Whether the node has resumed watching the guests that it had before its restart.</param>
sealed class TaskRecovery(LiveHost host, GuestTasks tasks, Func<bool> hasGuests)
{
    const int MaxAttempts = 5;

    static readonly TimeSpan Often = TimeSpan.FromMilliseconds(100), Seldom = TimeSpan.FromSeconds(1);

    /// <summary>Longer than the 9 s within which the SPM concludes an operation whose volumes no host has active.</summary>
    static readonly TimeSpan ActivationTimeout = TimeSpan.FromSeconds(15);

    readonly Dictionary<Guid, long> checkedSizes = [];
    ulong announced;
    (long Ends, string Disks) seen = (0, "");

    public Task RunAsync(CancellationToken ending)
    {
        host.Ending = ending;
        return host.Loops.EveryAsync("resuming guest tasks", () => announced == 0 ? Often : Seldom, TendAsync, ending);
    }

    /// <summary>
    /// Retries an activation that a live operation blocks, so that a guest that died during a task can be restarted immediately.
    /// </summary>
    public async Task<ActivateVolumeReply> ActivateAsync(string reference, Func<Task<ActivateVolumeReply>> activate)
    {
        // The wait starts at the first refusal: before it, the task's host may have had to be fenced.
        for (long? began = null; ; await Task.Delay(2 * Often, host.Clock))
        {
            try
            {
                await RefuseIfBusyAsync(reference);
                return await activate();
            }
            catch (Refusal marked) when (marked.Reason == LiveMarks.Busy
                && host.Clock.GetElapsedTime(began ??= host.Clock.GetTimestamp()) < ActivationTimeout)
            {
                tasks.HasMetMark = true;
            }
        }
    }

    /// <summary>
    /// Refuses a volume of a disk that a running task is working on, because the task's marks may not have been written yet.
    /// </summary>
    async Task RefuseIfBusyAsync(string reference)
    {
        if (tasks.Running is { Count: > 0 } running && VolumeReference.Resolve(reference, await host.Volumes.ReadAsync()) is VolumeResolution.Found { Volume: { Slot: { } slot } volume }
            && running.FirstOrDefault(task => task.Images.Contains(slot.Image)) is { } busy)
        {
            throw new Refusal(RefusalCode.Conflict, $"volume {volume.Name} is part of a {busy.Note.Kind}. Try again after 'spm task wait {busy.Id}'.") { Reason = LiveMarks.Busy };
        }
    }

    async Task TendAsync()
    {
        if (!hasGuests() || !host.Volumes.IsRestored)
        {
            return;
        }
        if (!tasks.IsReady)
        {
            host.Thaws.Resume();
            foreach (var note in host.Notes.ReadAll().Where(note => LiveMark.TryParseTask(note.Task, out var id, out _) && id == host.Id))
            {
                tasks.Resume(note, endsBefore: -1);
            }
            await AdoptMarksAsync();
            tasks.IsReady = true;
        }
        if (host.Membership is { IsValid: true, Generation: var generation } && generation != announced)
        {
            await host.AnnounceAsync(generation, operation => tasks.Running.Any(task => task.Operation == operation) || tasks.Arrivals.Has(operation));
            announced = generation;
        }
        await tasks.Arrivals.TendAsync();

        // Read the storage only if a task has ended, the watched disks have changed, or a request was blocked by a mark.
        var disks = host.Guests.Watches().Select(one => one.Watch.State).Where(state => state.Connected)
            .SelectMany(state => state.Disks.Where(disk => disk.Phase != DiskPhase.Lost).Select(disk => (disk.Volume.Volume, state.Sessions))).ToList();
        var now = (tasks.Ends, string.Concat(disks));
        if (tasks.HasMetMark || now != seen && host.WhyNoSwitch([]) is null)
        {
            tasks.HasMetMark = false;
            await ResumeMergesAsync([.. disks.Select(disk => disk.Volume)], await AdoptMarksAsync());
            seen = now;
        }
        await FollowSizesAsync();
    }

    /// <summary>Records the size of disks that another program has grown in QEMU, so that their volumes can grow, too.</summary>
    async Task FollowSizesAsync()
    {
        var sizes = host.Guests.Watches().Where(one => !one.Asked.Borrowed).Select(one => one.Watch.State).Where(state => state.Connected)
            .SelectMany(state => state.VirtualBytes).Select(disk => (disk.Key.Volume, Bytes: disk.Value)).ToList();
        checkedSizes.Keys.Except(sizes.Select(disk => disk.Volume)).ToList().ForEach(gone => checkedSizes.Remove(gone));
        var changed = sizes.FindAll(disk => checkedSizes.GetValueOrDefault(disk.Volume) != disk.Bytes);
        if (changed is [] || host.WhyNoSwitch([]) is not null)
        {
            return;
        }
        var all = await host.Volumes.ReadAsync();
        foreach (var (uuid, bytes) in changed)
        {
            try
            {
                if (all.FirstOrDefault(volume => volume.Uuid == uuid)?.Slot is { Format: VolumeFormat.Cow } slot
                    && (slot.CapacityBytes < bytes || host.Find(uuid)?.MaximumBytes < bytes))
                {
                    var begun = await tasks.BeginAsync(new GuestWork.Resize(bytes) { Disks = [$"{uuid}"] });
                    host.Log.Info($"QEMU has grown volume {uuid} to {SizeText.Format(bytes)}; task {begun.Task} records the size");
                }
            }
            catch (Refusal later) when (later.Reason == LiveMarks.Busy || later.Code == RefusalCode.Unavailable)
            {
                continue;
            }
            catch (Refusal refused)
            {
                host.Log.Warn($"QEMU has grown volume {uuid}, and its size cannot be recorded: {refused.Message}");
            }
            checkedSizes[uuid] = bytes;
        }
    }

    /// <returns>All volumes of the domain, for the caller to reuse.</returns>
    async Task<IReadOnlyList<VolumeInfo>> AdoptMarksAsync()
    {
        var ends = tasks.Ends;
        var all = await host.Volumes.ReadAsync();
        foreach (var volume in all.Where(volume => volume.Mark?.Host == host.Id))
        {
            if (volume.Mark!.Kind == LiveKind.Arrival)
            {
                tasks.Arrivals.Adopt(volume.Mark.Task, volume.Uuid);
            }
            // An arrival marks the snapshots below its volume for a moment, as a backup would.
            else if (LiveFlow.KindOf(volume.Mark.Kind) is { } kind && !tasks.Arrivals.Has(volume.Mark.Task))
            {
                tasks.Resume(new TaskNote(volume.Mark.Task, kind, "", "", [volume.Uuid]), ends);
            }
        }
        return all;
    }

    async Task ResumeMergesAsync(IReadOnlyList<Guid> disks, IReadOnlyList<VolumeInfo> all)
    {
        foreach (var lower in all.Where(volume => volume is { IsUsable: true, Tags.PartOf: not null } && volume.Slot!.IsMerging()))
        {
            var above = SnapshotList.Above(lower, all).ToList();
            var hasRunningGuest = above.Exists(volume => disks.Contains(volume.Uuid));
            if (hasRunningGuest && above.TrueForAll(volume => volume.Mark is null) && !HasFailedTooOften(lower))
            {
                try
                {
                    var begun = await tasks.BeginAsync(new GuestWork.Merge { Disks = [$"{lower.Tags.PartOf}"], IsResumed = true });
                    host.Log.Info($"the merge into volume {lower.Name} was interrupted and resumes as task {begun.Task}");
                }
                catch (Refusal busy) when (busy.Reason == LiveMarks.Busy)
                {
                    // The merge is retried when the blocking task ends.
                    tasks.HasMetMark = false;
                }
                catch (Refusal refused) when (refused.Code != RefusalCode.Unavailable)
                {
                    host.Log.Warn($"the interrupted merge into volume {lower.Name} cannot be resumed now: {refused.Message}");
                }
            }
        }
    }

    /// <summary>Limits the attempts, so that a merge that always fails is not restarted forever.</summary>
    bool HasFailedTooOften(VolumeInfo lower) =>
        tasks.List().Count(task => task is { Kind: "merge", State: "failed" } && task.Volume == $"{lower.Tags.PartOf}") >= MaxAttempts;
}
