using OvirtSpm.Leases;

namespace OvirtSpm.Guests.Attachments;

/// <param name="Guest">Where the guest is watched: a QMP socket or a <see cref="LibvirtAddress"/>; empty for none.</param>
sealed record AttachOrder(Guid Disk, string Guest, bool ReadOnly, bool Incoming)
{
    public string? GuestName { get; init; }

    public AttachmentExpiry? Expiry { get; init; }

    public DataRoute Route { get; init; } = DataRoute.Managed;

    /// <summary>The name of the disk's link, and the depth in the chain of the volume that it points to; null for no link.</summary>
    public (string Name, int Depth)? Link { get; init; }
}

/// <summary>Attaches and detaches disks for VM managers. Both operations can safely be repeated after an interruption.</summary>
sealed class AttachmentService(LiveHost host, GuestTasks tasks, AttachmentList list)
{
    const string AwaitsFencing = "If that host is off or unreachable, a later attempt gets it fenced, which frees the disk";

    /// <summary>The task of a guest that has just exited is settled within 9 s.</summary>
    static readonly TimeSpan TaskTimeout = TimeSpan.FromSeconds(15), PhaseTimeout = TimeSpan.FromSeconds(1);

    public LiveHost Host => host;

    public AttachmentList List => list;

    public Peers Peers { get; } = new(host);

    public bool IsReady => tasks.IsReady && !host.Ending.IsCancellationRequested;

    /// <summary>Whether a guest has attachments, and all of them are read-only.</summary>
    public bool OnlyReads(string guest) =>
        list.All.FindAll(one => one.Guest == guest) is [_, ..] own && own.TrueForAll(one => one.State == AttachmentState.Reader);

    public void RefuseUnready(bool needsHostId)
    {
        if (needsHostId && host.Membership.ControlArea.Halt.IsRaised)
        {
            var area = host.Membership.ControlArea;
            throw Refusal.Unavailable($"{area.Path} {area.Halt.Cause}. 'spm health' shows how to recover.");
        }
        if (!IsReady || needsHostId && !host.Membership.IsValid)
        {
            throw Refusal.Unavailable($"the node of host '{host.Membership.Identity.Name}' has not joined its pool yet, or is stopping. "
                + "See 'spm status', and try again.");
        }
    }

    public IEnumerable<WarningReply> TaskWarnings => tasks.Warnings;

    /// <param name="guest">Where the guest is watched.</param>
    public bool HasTask(string guest) => tasks.Running.Any(task => task.Note.Qmp == guest);

    public bool IsInTask(Attachment attachment) =>
        tasks.Running.Any(task => task.Images.Contains(attachment.Disk) || task.Note.Qmp.Length > 0 && task.Note.Qmp == attachment.Guest);

    public GuestTasks Tasks => tasks;

    /// <summary>Waits until no task is changing the chains of these disks, and returns the pool's volumes.</summary>
    /// <param name="ids">UUIDs of images or volumes.</param>
    /// <param name="toWrite">The disks are needed for writing, so try to fence a silent host whose task blocks one of them (R38).</param>
    /// <param name="justRead">The volumes, if the caller has just read them. Beside a busy SPM, each read transfers the metadata.</param>
    public async Task<IReadOnlyList<VolumeInfo>> SettledAsync(
        IReadOnlyList<Guid> ids, bool toWrite, IReadOnlyList<VolumeInfo>? justRead = null)
    {
        HashSet<int> tried = [];
        VolumeInfo? marked = null;
        for (var began = host.Clock.GetTimestamp(); ; await host.PauseAsync(TimeSpan.FromMilliseconds(200)))
        {
            var busy = tasks.Running.SelectMany(task => task.Images).ToList();
            var all = justRead ?? await host.Volumes.ReadAsync();
            justRead = null;
            var images = ids.Select(DiskMap.Of(all).FindAddress).OfType<VolumeInfo>()
                .Select(volume => volume.Slot?.Image ?? default).Concat(ids).ToList();
            marked = LiveMarks.FindOpen(all, images, marked);
            if (marked is null && !busy.Exists(images.Contains))
            {
                return all;
            }
            tasks.HasMetMark = true;
            if (toWrite && marked?.Mark is { Host: var owner } && tried.Add(owner) && await host.Volumes.Claims.TryFenceAsync(owner))
            {
                began = host.Clock.GetTimestamp();
            }
            if (host.Clock.GetElapsedTime(began) > TaskTimeout)
            {
                if (toWrite && marked?.Mark is { Host: var other } && other != host.Id && await Peers.IsFenceableAsync(other)
                    && await Peers.IsSilentAsync(other))
                {
                    throw await SilentAsync(other, marked);
                }
                var why = marked?.Mark is { } mark ? LiveMarks.Describe(mark) : "a task is running on it. See 'spm task list'";
                throw new Refusal(RefusalCode.Conflict, $"the disk cannot be attached now: {why}.") { Reason = LiveMarks.Busy };
            }
        }
    }

    /// <param name="chain">The disk's volumes, from the top down.</param>
    public async Task<Attachment> AttachAsync(AttachOrder order, IReadOnlyList<VolumeInfo> chain)
    {
        host.RefusePostponed(chain);
        var top = chain[0];
        var wanted = new Attachment(order.Disk, top.Uuid, order.Guest, order.ReadOnly ? AttachmentState.Reader : AttachmentState.Writer)
        {
            GuestName = order.GuestName, Link = order.Link?.Name, Expiry = order.Expiry,
        };
        using var held = await list.LockAsync(order.Disk);
        var kept = await KeepAsync(wanted, order, top);
        if (kept is not null)
        {
            list.Put(wanted = kept);
            await (kept is { State: AttachmentState.Incoming, Peer: { } source } ? AnnounceAsync(kept, source, top) : Task.CompletedTask);
        }
        else
        {
            wanted = await ActivateAsync(wanted, order, top);
        }
        var layers = chain.Select(host.Volumes.Present).Select(host.Links.Expose).ToList();
        try
        {
            await BackingPaths.ProvideAsync(host.Links, layers);
        }
        catch (Refusal) when (kept is null)
        {
            await EndAsync(wanted);
            throw;
        }
        if (order.Link is var (name, depth) && !layers[depth].IsSocket)
        {
            var target = host.Links.Resolve(layers[depth].Path);
            host.Links.Link(name, target);
            list.Update([wanted], linked => linked with { LinkTarget = target });
        }
        return wanted;
    }

    /// <summary>Removes an attachment, unless it has been replaced in the meantime.</summary>
    /// <exception cref="Refusal">The disk is open.</exception>
    public async Task DetachAsync(Attachment attachment)
    {
        using var held = await list.LockAsync(attachment.Disk);
        await (list.Current(attachment) is { } current ? EndAsync(current) : Task.CompletedTask);
    }

    /// <summary>Ends an idle attachment, unless a request has renewed it meanwhile.</summary>
    public async Task ExpireAsync(Attachment idle)
    {
        using var held = await list.LockAsync(idle.Disk);
        if (ReferenceEquals(list.Current(idle), idle))
        {
            await EndAsync(idle);
            host.Log.Info($"volume {idle.Volume} was detached after {idle.Expiry?.IdleSeconds} s without use");
        }
    }

    /// <summary>
    /// G4: forcibly deactivates disks that stay on the other host, because this host's QEMU may have cached stale image metadata.
    /// </summary>
    public async Task LoseAsync(IReadOnlyList<Attachment> attachments, string why)
    {
        using var held = await list.LockAsync(attachments.Select(one => one.Disk));
        foreach (var one in attachments.Where(one => list.Current(one)?.State == one.State))
        {
            host.Log.Warn($"{one.User} loses volume {one.Volume} on this host: {why}");
            await (host.Find(one.Volume) is null ? Task.CompletedTask : host.Node().DeactivateAsync($"{one.Volume}", force: true));
            list.Update([one], lost => lost with { State = AttachmentState.Lost, Peer = null });
        }
    }

    /// <returns>Null if the guest cannot be queried at the moment.</returns>
    public async Task<MigrationPhase?> PhaseAsync(Attachment attachment)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(host.Ending);
        try
        {
            return host.Guests.At(attachment.Guest).Watch?.Session is { } session
                ? await session.MigrationAsync(waiting.Token).WaitAsync(PhaseTimeout, host.Clock) : null;
        }
        catch (Exception silent) when (silent is QmpSessionException or QmpCommandException or TimeoutException)
        {
            // Requests must not pile up behind a busy socket.
            await waiting.CancelAsync();
            return null;
        }
    }

    /// <summary>
    /// Whether this is a file domain. There the node cannot hold or fail guest I/O, and QEMU's locks keep a second writer out (F2).
    /// </summary>
    public bool IsFile => host.Volumes.AreFiles;

    public Refusal InUse(string message) =>
        new(RefusalCode.Conflict, message) { Reason = AttachRequest.InUse, Host = host.Membership.Identity.Name };

    static string Called(VolumeInfo top) => top.Alias is { } alias ? $"disk '{alias}'" : $"volume {top.Name}";

    /// <summary>Removes the attachments that conflict with the request, or fails if one of them is in use.</summary>
    /// <returns>The caller's existing attachment, if it already satisfies the request.</returns>
    async Task<Attachment?> KeepAsync(Attachment wanted, AttachOrder order, VolumeInfo top)
    {
        foreach (var old in list.All.Where(old => old.Disk == order.Disk))
        {
            var isOwn = old.Key == wanted.Key;
            if (old is { IsLeaving: true, Peer: { } peer } && (old.HasEnded || !isOwn || wanted.IsLibvirt)
                && !await Peers.IsDownAsync(peer))
            {
                throw InUse($"{Called(top)} is being handed over to {(await Peers.NameAsync(peer)).Called}. Try again in a moment.");
            }
            var fits = old.State == wanted.State && !(old.IsLeaving && old.HasEnded)
                || old is { State: AttachmentState.Incoming, HasEnded: false } && order.Incoming;
            if (isOwn && fits && host.Find(top.Uuid) is not null)
            {
                var guest = wanted.Guest.Length > 0 ? wanted : old;
                return old with
                {
                    Start = wanted.IsLibvirt ? wanted.Start : old.Start, Volume = top.Uuid, Link = wanted.Link ?? old.Link,
                    Guest = guest.Guest, GuestName = guest.GuestName, HasEnded = false, Expiry = wanted.Expiry?.After(old.Expiry),
                };
            }
            if (!isOwn && old.State == AttachmentState.Reader && order.ReadOnly)
            {
                continue;
            }
            if (!isOwn && old.IsLibvirt && (!old.HasEnded || old.IsCovered))
            {
                throw InUse($"{Called(top)} is in use by {old.User} on this host. Shut that guest down, or give each guest its own disk.");
            }
            await EndAsync(old);
        }
        return null;
    }

    async Task<Attachment> ActivateAsync(Attachment wanted, AttachOrder order, VolumeInfo top)
    {
        var source = order is { Incoming: true, ReadOnly: false } ? await Peers.WriterAsync(top.Uuid) : null;
        var isActive = source is null && (await host.Volumes.DisksAsync()).Contains(top.Uuid);
        if (isActive && !order.ReadOnly && await host.Volumes.IsOpenAsync(top.Uuid))
        {
            throw InUse($"{Called(top)} is open in another program on this host. Stop that program first.");
        }
        wanted = source is null ? wanted with { WasActive = list.All.Find(other => other.Disk == order.Disk)?.WasActive ?? isActive }
            : wanted with { State = AttachmentState.Incoming, Peer = source, IsMigrating = wanted.IsLibvirt };
        list.Put(wanted);
        try
        {
            Task<ActivateVolumeReply> OnceAsync() => host.Hooks.ActivateAsync(
                top.Name, host.Node(), _ => host.Find(top.Uuid) is not null,
                () => host.Volumes.AttachAsync(top.Uuid, order.ReadOnly, source is not null, order.Route), host.Ending);
            if (source is { } from)
            {
                await OnceAsync();
                await AnnounceAsync(wanted, from, top);
            }
            else if (!isActive || host.Find(top.Uuid) is not { Exclusive: true })
            {
                await (order.ReadOnly || isActive ? OnceAsync() : TakeAsync(OnceAsync, order.Disk, top));
            }
            return wanted;
        }
        catch
        {
            list.Update([wanted], failed => failed with { HasEnded = true });
            await EndAsync(wanted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            throw;
        }
    }

    /// <summary>
    /// Activates a disk for writing after requesting that other hosts drop their idle attachments. This includes readers, because a disk
    /// has no writer during a switchover.
    /// </summary>
    async Task TakeAsync(Func<Task> activate, Guid disk, VolumeInfo top)
    {
        int? downWriter = null;
        foreach (var (other, writes) in await host.Volumes.OtherUsersAsync(top.Uuid))
        {
            if (writes && await host.Volumes.Claims.TryFenceAsync(other))
            {
                continue;
            }
            if (!await Peers.IsDownAsync(other))
            {
                await AskUserAsync(other, new PeerStep.GiveWay(disk), top);
            }
            else if (writes)
            {
                downWriter = other;
            }
        }
        try
        {
            // In a directory this succeeds once the server has released the locks of a host that is down.
            await activate();
        }
        catch (Refusal taken) when (taken.Code == RefusalCode.Conflict && downWriter is { } down)
        {
            await AskUserAsync(down, new PeerStep.GiveWay(disk), top);
            throw;
        }
    }

    Task AnnounceAsync(Attachment incoming, int source, VolumeInfo top) =>
        AskUserAsync(source, new PeerStep.Expect(incoming.Disk, top.Uuid, host.Id), top);

    async Task<Refusal> SilentAsync(int user, VolumeInfo top)
    {
        var ((name, called), timing) = (await Peers.NameAsync(user), host.Membership.Timing);
        return new(RefusalCode.Conflict, $"{Called(top)} is active on {called}, whose node does not respond. {AwaitsFencing}: after "
            + $"{LeaseTiming.CloneWatchTime(timing.IoTimeout).TotalSeconds:0} s of silence if it is off, and otherwise after "
            + $"{timing.Expiry.TotalSeconds:0} s. If only its node has stopped, start it. 'spm status' shows failed fencing.")
        {
            Reason = AttachRequest.HostSilent, Host = name,
        };
    }

    async Task AskUserAsync(int user, PeerStep step, VolumeInfo top)
    {
        var (name, called) = await Peers.NameAsync(user);
        Refusal Taken(string reason, string why) =>
            new(RefusalCode.Conflict, $"{Called(top)} is active on {called}: {why}") { Reason = reason, Host = name };
        var awaitsFence = step is PeerStep.GiveWay && await Peers.IsFenceableAsync(user);
        if (await Peers.IsDownAsync(user))
        {
            throw awaitsFence ? await SilentAsync(user, top) : Taken(AttachRequest.HostDead,
                $"its node is not running, so a guest there may still write. Start that node. {Advice.ReleaseHost(name ?? $"{user}")}.");
        }
        try
        {
            await Peers.AskAsync(user, step);
        }
        catch (Refusal refused)
        {
            throw awaitsFence && refused.TransportError is not null ? await SilentAsync(user, top)
                : Taken(AttachRequest.InUse, refused switch
            {
                { TransportError: { } silence } => $"its node does not respond ({silence}). Start it, and try again.",
                _ => refused.Message,
            });
        }
    }

    /// <summary>The caller must hold the disk's lock.</summary>
    async Task EndAsync(Attachment attachment)
    {
        var top = DiskMap.Of(await host.Volumes.ReadAsync()).FindAddress(attachment.Disk);
        host.RefusePostponed(top is null ? [] : [top]);
        var others = list.All.FindAll(other => other.Disk == attachment.Disk && other.Start != attachment.Start);
        var staysActive = attachment is { WasActive: true, State: AttachmentState.Writer or AttachmentState.Reader } || others.Count > 0;
        if (!staysActive && top is not null && (await host.Volumes.DisksAsync()).Contains(top.Uuid))
        {
            try
            {
                await host.Node().DeactivateAsync(top.Name);
            }
            catch (Refusal open) when (open.Code == RefusalCode.Conflict)
            {
                throw InUse(open.Message);
            }
        }
        list.Remove(attachment);
        if (attachment.Link is { } link && top?.Slot is not null && !others.Exists(other => other.Link == link))
        {
            host.Links.Unlink(link);
        }
        PruneLinks();
        if (!attachment.IsLibvirt && !list.All.Exists(other => other.Guest == attachment.Guest))
        {
            await host.Guests.ForgetAtAsync(attachment.Guest);
        }
    }

    /// <summary>Restores the links of attached disks, which are lost with the state directory, and removes outdated ones.</summary>
    public async Task RepairLinksAsync()
    {
        foreach (var earlier in list.All)
        {
            using var held = await list.LockAsync(earlier.Disk);
            if (list.Current(earlier) is not { Link: { } name, LinkTarget: { } target, HasEnded: false }
                || host.Links.Resolve(host.Links.PathOf(name)) == target)
            {
                continue;
            }
            host.Links.Link(name, target);
            var all = await host.Volumes.ReadAsync();
            var chain = DiskMap.Of(all).FindAddress(earlier.Disk) is { } top ? SnapshotList.ChainOf(top, all) : [];
            chain.Where(volume => host.Find(volume.Uuid) is not null).ToList()
                .ForEach(volume => host.Links.Expose(host.Volumes.Present(volume)));
        }
        PruneLinks();
    }

    /// <summary>Removes links to inactive volumes, which can remain because the directory survives a reboot.</summary>
    public void PruneLinks() => host.Links.Prune((name, id, isLink) => !isLink || host.Volumes.IsPostponed(id)
        || (DiskPaths.ParseLink(name)!.Value.IsDisk ? list.All.Exists(one => one.Link == name) : host.Find(id) is not null));
}
