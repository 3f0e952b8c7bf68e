using OvirtSpm.Coordination;
using OvirtSpm.Guests.Live.Flows;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Guests.Live;

/// <summary>Finds work on guests that was interrupted: in the notes of a former life, in marks that name this host, in half merged snapshots.</summary>
/// <param name="hasGuests">The guests of a former life are watched again.</param>
sealed class TaskRecovery(LiveHost host, GuestTasks tasks, Func<bool> hasGuests)
{
    const int MostAttempts = 5;

    static readonly TimeSpan Often = TimeSpan.FromMilliseconds(100), Seldom = TimeSpan.FromSeconds(1);

    /// <summary>The SPM ends within 9 s what nobody uses.</summary>
    static readonly TimeSpan ActivationPatience = TimeSpan.FromSeconds(15);

    readonly Dictionary<Guid, long> checkedSizes = [];
    ulong announced;
    (long Ends, string Disks) seen = (0, "");

    public async Task RunAsync(CancellationToken ending)
    {
        host.Ending = ending;
        for (var said = ""; !ending.IsCancellationRequested; await Pause.ForAsync(announced == 0 ? Often : Seldom, host.Clock, ending))
        {
            try
            {
                if (hasGuests() && host.Volumes.IsRestored)
                {
                    await TendAsync();
                }
            }
            catch (Exception later) when (!ending.IsCancellationRequested)
            {
                Defects.Note(later, "resuming guest tasks");
                if (later.Message != said)
                {
                    host.Log.Warn($"interrupted guest operations cannot be resumed yet: {said = later.Message}");
                }
            }
        }
    }

    /// <summary>Whoever starts a guest again right after it died waits for the end of its task, instead of being refused.</summary>
    public async Task<ActivateVolumeReply> ActivateAsync(string reference, Func<Task<ActivateVolumeReply>> activate)
    {
        // The wait starts at the first refusal: before it, the task's host may have had to be fenced.
        for (long? began = null; ; await Task.Delay(2 * Often, host.Clock))
        {
            try
            {
                await RefuseInWorkAsync(reference);
                return await activate();
            }
            catch (Refusal marked) when (marked.Reason == LiveMarks.Busy
                && host.Clock.GetElapsedTime(began ??= host.Clock.GetTimestamp()) < ActivationPatience)
            {
                tasks.HasMetMark = true;
            }
        }
    }

    /// <summary>The marks of a task may still be on their way.</summary>
    async Task RefuseInWorkAsync(string reference)
    {
        if (tasks.Running is { Count: > 0 } running && VolumeReference.Resolve(reference, await host.Volumes.ReadAsync()) is VolumeResolution.Found { Volume: { Slot: { } slot } volume }
            && running.FirstOrDefault(task => task.Images.Contains(slot.Image)) is { } busy)
        {
            throw new Refusal(RefusalCode.Conflict, $"volume {volume.Name} is part of a {busy.Note.Kind}. Try again after 'spm task wait {busy.Id}'.") { Reason = LiveMarks.Busy };
        }
    }

    async Task TendAsync()
    {
        if (!tasks.IsReady)
        {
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

        // The storage is read only when something has happened.
        var disks = host.Guests.Watches().Select(one => one.Watch.State).Where(state => state.Connected)
            .SelectMany(state => state.Disks.Where(disk => disk.Phase != DiskPhase.Lost).Select(disk => (disk.Volume.Volume, state.Sessions))).ToList();
        var now = (tasks.Ends, string.Concat(disks));
        if (tasks.HasMetMark || now != seen && host.WhyNoSwitch([]) is null)
        {
            tasks.HasMetMark = false;
            await MergeOnAsync([.. disks.Select(disk => disk.Volume)], await AdoptMarksAsync());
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
                    host.Log.Say($"QEMU has grown volume {uuid} to {SizeText.Format(bytes)}; task {begun.Task} records the size");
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

    /// <returns>All volumes.</returns>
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
            else if (LiveFlow.KindOf(volume.Mark.Kind) is { } kind)
            {
                tasks.Resume(new TaskNote(volume.Mark.Task, kind, "", "", [volume.Uuid]), ends);
            }
        }
        return all;
    }

    async Task MergeOnAsync(IReadOnlyList<Guid> disks, IReadOnlyList<VolumeInfo> all)
    {
        foreach (var lower in all.Where(volume => volume is { IsUsable: true, Tags.PartOf: not null } && volume.Slot!.IsMerging()))
        {
            var above = SnapshotList.Above(lower, all).ToList();
            var hasRunningGuest = above.Exists(volume => disks.Contains(volume.Uuid));
            if (hasRunningGuest && above.TrueForAll(volume => volume.Mark is null) && !WasRefused(lower))
            {
                try
                {
                    var begun = await tasks.BeginAsync(new GuestWork.Merge { Disks = [$"{lower.Tags.PartOf}"] });
                    host.Log.Say($"the merge into volume {lower.Name} was interrupted and resumes as task {begun.Task}");
                }
                catch (Refusal busy) when (busy.Reason == LiveMarks.Busy)
                {
                    // The end of that task brings us here again.
                    tasks.HasMetMark = false;
                }
                catch (Refusal refused) when (refused.Code != RefusalCode.Unavailable)
                {
                    host.Log.Warn($"the interrupted merge into volume {lower.Name} cannot be resumed now: {refused.Message}");
                }
            }
        }
    }

    /// <summary>It would be refused again, and again after that.</summary>
    bool WasRefused(VolumeInfo lower) =>
        tasks.List().Count(task => task is { Kind: "merge", State: "failed" } && task.Volume == $"{lower.Tags.PartOf}") >= MostAttempts;
}
