using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Attachments;

/// <summary>The attachment API, and the background loop that completes migrations, detaches and size updates.</summary>
sealed class ManagedDisks(AttachmentService disks) : IAttachments
{
    static readonly TimeSpan Busy = TimeSpan.FromMilliseconds(100), Idle = TimeSpan.FromSeconds(5), Retry = TimeSpan.FromSeconds(1);

    readonly LiveHost host = disks.Host;
    readonly OutgoingDisks outgoing = new(disks);
    readonly IncomingDisks incoming = new(disks);
    readonly ExpiringAttachments expiring = new(disks);
    readonly AttachedSizes sizes = new(disks);
    readonly LowerLayerWrites lowerLayers = new(disks.Host, disks.HasTask);
    readonly ConcurrentDictionary<string, (Task Running, WarningReply? Trouble)> work = [];

    public IEnumerable<WarningReply> Warnings =>
    [
        .. disks.List.All.Where(one => one.State == AttachmentState.Lost).Select(one => one.User).Distinct()
            .Select(user => new WarningReply(
                WarningReply.Bad, $"{user} has lost its disks here, because a migration left them on another host. Stop it on this host")),
        .. disks.List.All.Where(one => one is { IsCovered: true, HasEnded: true }).Select(one => new WarningReply(
            WarningReply.Bad, $"the newest data of {one.User} is in an external snapshot above volume {one.Volume}, not in the pool. "
                + $"Start the guest, and merge it with {Advice.MergeExternalSnapshot(one.GuestName, file: null)}")
        {
            Volumes = [$"{one.Volume}"],
        }),
        .. lowerLayers.Warnings,
        .. disks.TaskWarnings,
        .. host.Links.Warnings,
        .. host.Thaws.Warnings,
        .. work.Values.Select(one => one.Trouble).OfType<WarningReply>(),
    ];

    public async Task<AttachmentReply> AttachAsync(string disk, AttachRequest request)
    {
        if (Objection(request) is { } objection)
        {
            throw Refusal.Invalid(objection);
        }
        disks.RefuseUnready(needsHostId: true);
        var before = await host.Volumes.ReadAsync();
        var (id, found) = Find(disk, before, request.ReadOnly);
        await sizes.TryRecordAsync(found);
        // Recording may have changed a flat volume's size.
        var all = await disks.SettledAsync([id], toWrite: !request.ReadOnly && !request.Incoming, found.Slot.IsFlatCow() ? null : before);
        var top = VolumeLookup.FindDisk($"{id}", all);
        var name = request.Qmp is { } qmp ? host.Guests.At(qmp).Name ?? Path.GetFileNameWithoutExtension(qmp) : null;
        await disks.AttachAsync(
            new AttachOrder(id, request.Qmp ?? "", request.ReadOnly, request.Incoming)
            {
                GuestName = name, Link = (Own(id)?.Link ?? DiskPaths.LinkName(id, top), 0),
                // In a directory, a dead host blocks no disk, and testing a file's lock could make a QEMU fail to open it.
                Expiry = request.IdleSeconds is { } idle && !disks.IsFile ? new(idle, request.Pid is { } pid ? [pid] : []) : null,
            },
            GuestDisk.Chain(top, all));
        if (request.Qmp is not null)
        {
            host.Guests.Watch(new WatchGuestRequest(request.Qmp, name, Borrowed: true));
        }
        return Describe(id, top);
    }

    public async Task<AttachmentReply> GetAsync(string disk)
    {
        var (id, top) = await FindAsync(disk);
        return Describe(id, top);
    }

    public async Task<AttachmentReply> DetachAsync(string disk)
    {
        disks.RefuseUnready(needsHostId: false);
        var (id, top) = await FindAsync(disk);
        foreach (var one in disks.List.All.Where(one => one.Disk == id))
        {
            if (one is { IsLibvirt: true, HasEnded: false })
            {
                throw disks.InUse($"the disk is in use by {one.User} on this host. libvirt detaches it when that guest stops.");
            }
            if (!one.IsLeaving)
            {
                await disks.DetachAsync(one);
            }
            else if (!disks.IsFile && await host.Volumes.IsOpenAsync(one.Volume))
            {
                throw disks.InUse($"the disk is in use by {one.User} on this host. Stop it first.");
            }
            else
            {
                await outgoing.ReleaseAsync([one]);
            }
            await sizes.TryRecordAsync(top);
        }
        return Describe(id, top);
    }

    public async Task<PeerReply> AnswerAsync(PeerStep step)
    {
        disks.RefuseUnready(needsHostId: false);
        await (step switch
        {
            PeerStep.Expect asked => outgoing.ExpectAsync(asked),
            PeerStep.Claim asked => outgoing.YieldAsync(asked),
            PeerStep.GiveWay asked => GiveWayAsync(asked.Disk),
            _ => throw new InvalidOperationException("a closed set of steps"),
        });
        return new PeerReply();
    }

    /// <summary>The guest has exited: its disks are detached now, or when the destination of its migration has them.</summary>
    public Task ReleaseAsync(IReadOnlyList<Attachment> attachments) => outgoing.ReleaseAsync(attachments);

    public Task RunAsync(CancellationToken stop)
    {
        var hasRepairedLinks = false;
        return disks.OnChangeAsync("attachments", NextPause, StartJobsAsync, stop);

        Task StartJobsAsync()
        {
            if (!hasRepairedLinks)
            {
                hasRepairedLinks = true;
                Start("links", "the paths of disks cannot be updated", disks.RepairLinksAsync);
            }
            foreach (var one in disks.List.All.Where(one => !host.Volumes.IsPostponed(one.Volume)))
            {
                if (one.IsLeaving)
                {
                    Start($"out {one.Guest}", $"the migration of {one.User} cannot finish", () => outgoing.FollowAsync(one.Guest));
                }
                else if (one is { HasEnded: true, IsCovered: false } && !disks.IsInTask(one))
                {
                    Start($"end {one.Start}", $"volume {one.Volume} is not detached yet", () => disks.DetachAsync(one));
                }
                else if (one is { State: AttachmentState.Incoming, HasEnded: false })
                {
                    Start($"in {one.Guest}", $"{one.User} is waiting for its disks", () => incoming.FollowAsync(one.Guest), one.GuestName);
                }
            }
            foreach (var (volume, follow) in sizes.Changed())
            {
                Start($"size {volume}", $"the size of volume {volume} cannot be checked", follow);
            }
            foreach (var guest in lowerLayers.Suspects())
            {
                Start($"layers {guest.Name}", $"the disks of guest '{guest.Name}' cannot be checked", () => lowerLayers.CheckAsync(guest));
            }
            if (disks.List.All.Exists(one => one.Expiry is not null))
            {
                Start("expiry", "an idle disk cannot be detached", expiring.SweepAsync);
            }
            ForgetFinished();
            return Task.CompletedTask;
        }
    }

    /// <summary>A migration, a task and a job progress without an event, so they are polled.</summary>
    TimeSpan NextPause() => work.IsEmpty && !disks.List.All.Exists(IsUnsettled) ? Idle : Busy;

    static bool IsUnsettled(Attachment one) => one.IsLeaving || one is { HasEnded: true, IsCovered: false } or { Expiry: not null }
        or { State: AttachmentState.Incoming, HasEnded: false };

    static string? Objection(AttachRequest request) =>
        request.As != "image" ? $"a disk can only be attached as 'image', not as '{request.As}'."
        : request.Qmp is { } qmp && !Path.IsPathRooted(qmp) ? $"'{qmp}' is not the absolute path of a QMP socket."
        : request is { Incoming: true, Qmp: null, ReadOnly: false } ? "an incoming disk needs the QMP socket of the destination QEMU."
        : request is { IdleSeconds: < 1 } or { Pid: < 1 } ? "idleSeconds and pid must be at least 1."
        : request is { IdleSeconds: null, Pid: not null } ? "pid has no effect without idleSeconds. Specify both."
        : null;

    /// <summary>Runs a job unless it is running already. A job that fails is started again while its cause lasts.</summary>
    /// <param name="waiting">The guest that makes no progress while the job fails.</param>
    void Start(string key, string what, Func<Task> job, string? waiting = null)
    {
        var before = work.GetValueOrDefault(key);
        if (before.Running is not { IsCompleted: false })
        {
            var turn = new TaskCompletionSource();
            work[key] = (turn.Task, before.Trouble);
            _ = RunAsync(turn);
        }

        async Task RunAsync(TaskCompletionSource turn)
        {
            try
            {
                await Task.Run(job);
                work[key] = (turn.Task, null);
            }
            catch (Exception failed)
            {
                Defects.Note(failed, "maintaining an attachment");
                var trouble = $"{what}: {failed.Message.TrimEnd('.')}";
                var warning = new WarningReply(WarningReply.Bad, trouble);
                work[key] = (turn.Task, waiting is null ? warning
                    : warning with { Guest = waiting, State = GuestStates.Paused, HostId = host.Id, Cause = "it waits for its disks" });
                if (trouble != before.Trouble?.Text && !host.Ending.IsCancellationRequested)
                {
                    host.Log.Warn(trouble);
                }
                await Pause.ForAsync(Retry, host.Clock, host.Ending);
            }
            turn.SetResult();
        }
    }

    void ForgetFinished()
    {
        foreach (var finished in work.Where(one => one.Value.Running.IsCompleted))
        {
            work.TryRemove(finished);
        }
    }

    async Task GiveWayAsync(Guid disk)
    {
        var here = disks.List.All.FindAll(one => one.Disk == disk);
        if (here is [] || here.Exists(one => one is { WasActive: true, IsLibvirt: false, Guest: "" }))
        {
            throw Refusal.Conflict("it was activated by hand. Run 'spm volume deactivate' there.");
        }
        foreach (var one in here)
        {
            var isBusy = one.IsLibvirt && !one.HasEnded || one.IsCovered || one.Peer is not null
                || await host.Volumes.IsOpenAsync(one.Volume);
            if (!isBusy)
            {
                await disks.DetachAsync(one);
                continue;
            }
            // Report InUse only if no migration is in progress here, because that reason makes a migration source cut off its own QEMU.
            var isSettled = one.Peer is null && await disks.PhaseAsync(one) is MigrationPhase.Arrived or MigrationPhase.None;
            throw new Refusal(RefusalCode.Conflict, $"{one.User} is using it there. Stop or migrate that guest first.")
            {
                Reason = isSettled ? AttachRequest.InUse : null,
            };
        }
    }

    Attachment? Own(Guid disk) => disks.List.All.Find(one => one.Key == (disk, ""));

    async Task<(Guid Id, VolumeInfo Top)> FindAsync(string disk) => Find(disk, await host.Volumes.ReadAsync(), readOnly: false);

    static (Guid Id, VolumeInfo Top) Find(string disk, IReadOnlyList<VolumeInfo> all, bool readOnly)
    {
        var top = VolumeLookup.FindDisk(disk, all, readOnly);
        return (DiskMap.Of(all).AddressOf(top), top.Slot is null ? GuestDisk.Usable(top, readOnly: true, all) : top);
    }

    AttachmentReply Describe(Guid id, VolumeInfo top)
    {
        var layer = host.Volumes.Present(top);
        if (!layer.IsSocket)
        {
            var name = Own(id)?.Link ?? DiskPaths.LinkName(id, top);
            host.Links.Offer(name);
            layer = layer with { Path = host.Links.PathOf(name) };
        }
        var state = host.Find(top.Uuid) is null ? null : disks.List.All.Find(one => one.Disk == id && !one.HasEnded)?.State;
        var blockdev = (JsonObject)QemuDisk.Node(layer, "", null)["file"]!.DeepClone();
        return new AttachmentReply(
            $"{id}", top.Name,
            state switch
            {
                AttachmentState.Writer => "writer",
                AttachmentState.Reader or AttachmentState.Yielded => "reader",
                AttachmentState.Incoming => "incoming",
                _ => "none",
            },
            LibvirtDisk.FormatOf(layer), top.Slot!.CapacityBytes, layer.Path,
            layer.IsSocket ? $"nbd+unix:///{top.Name}?socket={layer.Path}" : layer.Path, blockdev, LibvirtDisk.TypeOf(layer));
    }
}
