using OvirtSpm.Coordination;
using OvirtSpm.Guests.Requests;
using OvirtSpm.Guests.Saves;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>The loop that keeps the attachments in step with libvirt's guests. It makes up for hook calls that were lost.</summary>
sealed class GuestFollower(
    AttachmentService disks, GuestAttachments attachments, ExitedGuests stop, PlugLock plugging, SavedGuests saved,
    GuestDefinitions definitions)
{
    static readonly TimeSpan Busy = TimeSpan.FromMilliseconds(100), Idle = TimeSpan.FromSeconds(5), AskAgain = TimeSpan.FromSeconds(1);

    /// <summary>How soon a guest is polled again if its last poll has left something to do, or its attachments have changed.</summary>
    static readonly TimeSpan PollAgain = TimeSpan.FromSeconds(5);

    readonly LiveHost host = disks.Host;
    Dictionary<string, Check> checks = [];

    /// <summary>The guests whose attachments did not agree with their last poll in the last round.</summary>
    readonly HashSet<string> unsettled = [];

    public Task RunAsync(CancellationToken ending) =>
        disks.OnChangeAsync("following libvirt's guests", NextPause, () => StartChecksAsync(ending), ending);

    /// <summary>A poll that finds no change wakes nothing.</summary>
    TimeSpan NextPause() => unsettled.Count > 0 || checks.Values.Any(check => !check.Running.IsCompleted) ? Busy : Idle;

    /// <summary>It waits for no check, so that one guest delays no other. It fails while the last check of any guest has failed.</summary>
    Task StartChecksAsync(CancellationToken ending)
    {
        var states = StatesOfWatchedGuests();
        var attached = disks.List.All.Where(one => one is { IsLibvirt: true, HasEnded: false }).Select(one => one.Guest);
        checks = attached.Union(states.Keys).ToDictionary(
            guest => guest, guest => NextCheck(guest, checks.GetValueOrDefault(guest), states.GetValueOrDefault(guest), ending));
        PollUnsettledGuests();
        return checks.Values.Select(check => check.Outcome).FirstOrDefault(outcome => outcome is { IsFaulted: true }) ?? Task.CompletedTask;
    }

    void PollUnsettledGuests()
    {
        var attached = disks.List.All.ToLookup(one => one.Guest);
        unsettled.Clear();
        foreach (var (guest, check) in checks)
        {
            if (check.Following is { IsCompletedSuccessfully: true, Result: { } settled } && settled.SequenceEqual(attached[guest]))
            {
                continue;
            }
            unsettled.Add(guest);
            if (check.Following is { IsCompletedSuccessfully: true } && host.Clock.GetElapsedTime(check.BeganAt) >= PollAgain)
            {
                host.Guests.At(guest).Watch?.PollNow();
            }
        }
    }

    Dictionary<string, GuestState> StatesOfWatchedGuests() => host.Guests.Watches()
        .Where(one => LibvirtAddress.DomainOf(one.Asked.Qmp) is not null)
        .DistinctBy(one => one.Asked.Qmp)
        .ToDictionary(one => one.Asked.Qmp, one => one.Watch.State);

    Check NextCheck(string guest, Check? last, GuestState? state, CancellationToken ending)
    {
        if (last is { Running.IsCompleted: false })
        {
            return last;
        }
        if (state is not { Connected: true })
        {
            return new Check(RestAfterAsync(ReconcileAsync(guest), AskAgain, ending), Files: null, last?.Outcome);
        }
        if (last is { Running.IsFaulted: false } && ReferenceEquals(last.Files, state.Files))
        {
            return last;
        }
        if (last?.Followed is { } followed && !unsettled.Contains(guest) && state.IsLike(followed))
        {
            // This poll may be seconds old. It must not undo what the hook has recorded since about the guest's stop.
            var admitting = RestAfterAsync(AdmitAgainAsync(state), TimeSpan.Zero, ending);
            return last with { Running = admitting, Files = state.Files, Previous = last.Outcome };
        }
        var following = FollowPollAsync(guest, state);
        return new Check(RestAfterAsync(following, TimeSpan.Zero, ending), state.Files, last?.Outcome)
        {
            Following = following, Followed = state, BeganAt = host.Clock.GetTimestamp(),
        };
    }

    async Task RestAfterAsync(Task step, TimeSpan rest, CancellationToken ending)
    {
        try
        {
            await step;
        }
        finally
        {
            await Pause.ForAsync(step.IsFaulted ? AskAgain : rest, host.Clock, ending);
        }
    }

    /// <summary>Checks a guest that has no connected watch: it is starting, libvirt is down, or its stop was missed.</summary>
    async Task ReconcileAsync(string guest)
    {
        var own = disks.List.All.FindAll(one => one.Guest == guest && !one.HasEnded);
        var isActive = await host.Guests.Libvirt!.IsActiveAsync(LibvirtAddress.DomainOf(guest)!.Value, host.Ending);
        if (isActive == false)
        {
            await stop.EndAsync(guest, own);
            return;
        }
        if (own.Find(one => disks.List.Current(one) is { HasEnded: false }) is { GuestName: { } name })
        {
            attachments.Watch(guest, name);
        }
        if (isActive == true)
        {
            // Grant access to the new sockets first. QEMU reads an image with bitmaps in order to describe it, so the watch cannot connect
            // until QEMU can open them.
            var all = await host.Volumes.ReadAsync();
            var tops = own.Select(one => DiskMap.Of(all).FindAddress(one.Disk)).OfType<VolumeInfo>();
            host.AdmitToSockets(tops.SelectMany(top => SnapshotList.ChainOf(top, all)));
        }
    }

    /// <summary>Runs after each poll of a guest: records external snapshots, and detaches unplugged disks.</summary>
    /// <returns>The attachments that agree with the poll; null if something remains to be done.</returns>
    async Task<IReadOnlyList<Attachment>?> FollowPollAsync(string guest, GuestState state)
    {
        stop.ForgetStarting(guest);
        disks.List.Update(disks.List.All.FindAll(one => one.Guest == guest), one => AsPolled(one, state));
        var open = VolumesAt(state.Files);
        await AdmitAgainAsync(state);
        var own = disks.List.All.FindAll(one => one.Guest == guest);
        var marking = own.Find(IsCurrentWriter) is { } writer
            ? saved.MarkAsync(LibvirtAddress.DomainOf(guest)!.Value, () => stop.HasExited(writer)) : Task.CompletedTask;
        // Ignore errors: marking fails while libvirt is busy with the domain, and is retried after the next poll.
        await marking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var missing = disks.List.All.FindAll(one => one.Guest == guest && !open.Contains(one.Volume) && MustBeOpen(one));
        if (!missing.IsEmpty && !plugging.IsHeld)
        {
            await ReleaseMissingAsync(guest, missing);
        }
        return marking.IsCompletedSuccessfully && own.TrueForAll(one => one.HasEnded || open.Contains(one.Volume)) ? own : null;
    }

    static bool IsCurrentWriter(Attachment one) => one is { HasEnded: false, State: AttachmentState.Writer };

    /// <summary>Once QEMU has exited, the hook records the external snapshots, and knows better than an earlier poll.</summary>
    Attachment AsPolled(Attachment one, GuestState state)
    {
        var seen = one with
        {
            IsCovered = state.Covered.Any(covered => covered.Volume == one.Volume),
            WasYielded = one.WasYielded && state.RunStatus != "running",
        };
        return IsCurrentWriter(one) && seen != one && !stop.HasExited(one) ? seen : one;
    }

    bool MustBeOpen(Attachment one)
    {
        var isSettled = one is { HasEnded: false, Peer: null, State: AttachmentState.Writer or AttachmentState.Reader };
        return isSettled && !host.Volumes.IsPostponed(one.Volume) && !disks.IsInTask(one);
    }

    HashSet<Guid> VolumesAt(IEnumerable<string> files) => [.. files.Select(host.VolumeAt).OfType<Guid>()];

    /// <summary>A restarted node has created new sockets. An NFS server also refuses requests to a file that is already open.</summary>
    async Task AdmitAgainAsync(GuestState state)
    {
        foreach (var socket in state.Files.Where(file => file.EndsWith(".sock", StringComparison.Ordinal)))
        {
            if (host.VolumeAt(socket) is { } volume)
            {
                host.QemuAccess.Admit(new DiskLayer(volume, socket, IsDevice: false, IsRaw: false, ReadOnly: false));
            }
        }
        foreach (var file in state.Files.Where(_ => disks.IsFile && state.RunStatus == "io-error"))
        {
            if (host.VolumeAt(file) is { } volume && host.Find(volume) is { ReadOnly: false })
            {
                // The share may hang.
                await Task.Run(() => host.QemuAccess.AdmitAgainToFile(file));
            }
        }
    }

    async Task ReleaseMissingAsync(string guest, IEnumerable<Attachment> missing)
    {
        var map = DiskMap.Of(await host.Volumes.ReadAsync());
        if (host.Guests.At(guest).Watch?.Session is not { } session)
        {
            return;
        }
        // Poll again, because the last poll may predate a hot-plug or a restart of the guest.
        var open = VolumesAt((await session.PollAsync(null, PollScope.None, host.Ending)).Files);
        List<Attachment> unplugged = [];
        foreach (var one in missing.Where(one => !open.Contains(one.Volume) && !disks.IsInTask(one)))
        {
            if (map.FindAddress(one.Disk) is { } top && open.Contains(top.Uuid))
            {
                disks.List.Update([one], merged => merged with { Volume = top.Uuid });
                continue;
            }
            unplugged.Add(one);
        }
        // A disk that another program keeps open must not hold back the others.
        await Task.WhenAll(unplugged.Select(ReleaseAsync));
    }

    async Task ReleaseAsync(Attachment unplugged)
    {
        if (!await definitions.TryReleaseAsync(unplugged))
        {
            return;
        }
        if (unplugged.State == AttachmentState.Reader && LibvirtFiles.PidOf(host.Libvirt.Root, unplugged.GuestName) is { } qemu)
        {
            host.Volumes.NoteClosed(unplugged.Volume, qemu);
        }
        await disks.DetachAsync(unplugged);
        host.Guests.At(unplugged.Guest).Watch?.RefreshDisks();
    }

    /// <param name="Files">The files of the poll that the check is for. Each poll has a list of its own.</param>
    sealed record Check(Task Running, object? Files, Task? Previous)
    {
        /// <summary>Null unless the check is for a poll.</summary>
        public Task<IReadOnlyList<Attachment>?>? Following { get; init; }

        public GuestState? Followed { get; init; }

        public long BeganAt { get; init; }

        /// <summary>The last check of this guest that has ended.</summary>
        public Task? Outcome => Running.IsCompleted ? Running : Previous;
    }
}
