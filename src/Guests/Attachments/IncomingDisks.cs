using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Attachments;

/// <summary>G4 for attachments, on the destination of a migration: claims a guest's disks when it arrives or first writes.</summary>
/// <remarks>
/// The guest's arrival and its first write are the only usable triggers: libvirt runs no hook at the switchover, and QEMU may write before
/// it resumes the guest.
/// </remarks>
sealed class IncomingDisks(AttachmentService disks)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(25), PhaseInterval = TimeSpan.FromMilliseconds(100);
    static readonly TimeSpan WorthReporting = TimeSpan.FromSeconds(5);

    readonly LiveHost host = disks.Host;
    readonly AttachmentList list = disks.List;

    /// <summary>This host's generation when each claim was granted. After a rejoin, the source may have become the writer again.</summary>
    readonly ConcurrentDictionary<Guid, ulong> granted = [];

    /// <summary>Runs until the guest has no incoming disk.</summary>
    public async Task FollowAsync(string guest)
    {
        var asking = Task.FromResult<MigrationPhase?>(null);
        var (askedAt, neededAt) = (host.Clock.GetTimestamp(), (long?)null);
        await StandByAsync(guest);
        for (; Incoming(guest) is [var first, ..] incoming; await host.PauseAsync(PollInterval))
        {
            // A QEMU whose write is held may not respond, so the answer is not awaited.
            var phase = asking.IsCompleted ? await asking : null;
            if (asking.IsCompleted && host.Clock.GetElapsedTime(askedAt) >= PhaseInterval)
            {
                (asking, askedAt) = (disks.PhaseAsync(first), host.Clock.GetTimestamp());
            }
            NoteMigration(incoming, phase);
            var needsDisks = phase == MigrationPhase.Arrived
                || incoming.Exists(one => host.Find(one.Volume) is { HeldWrites: > 0 } or { ReadOnly: false });
            if (!needsDisks)
            {
                continue;
            }
            neededAt ??= host.Clock.GetTimestamp();
            try
            {
                await TakeOverAsync(Incoming(guest));
            }
            catch (Refusal later) when (later.Code == RefusalCode.Unavailable && host.Clock.GetElapsedTime(neededAt.Value) < WorthReporting)
            {
                // The source is not paused yet, or its node is restarting.
            }
        }
    }

    List<Attachment> Incoming(string guest) =>
        list.All.Where(one => one.Guest == guest && one is { State: AttachmentState.Incoming, HasEnded: false }).ToList();

    /// <returns>Whether the phase shows that this QEMU is the destination of a migration.</returns>
    bool NoteMigration(List<Attachment> incoming, MigrationPhase? phase)
    {
        if (phase is not (MigrationPhase.Incoming or MigrationPhase.Arrived))
        {
            return false;
        }
        list.Update(incoming, one => one with { IsMigrating = true });
        return true;
    }

    /// <summary>Holds the incoming disks' writes again, because a restarted node serves them as plain read-only volumes.</summary>
    async Task StandByAsync(string guest)
    {
        foreach (var one in Incoming(guest))
        {
            using var held = await list.LockAsync(one.Disk);
            if (list.Current(one) is not null && host.Find(one.Volume) is { ReadOnly: true } && !disks.IsFile)
            {
                await host.Volumes.HoldWritesAsync(one.Volume);
            }
        }
    }

    async Task TakeOverAsync(List<Attachment> incoming)
    {
        disks.RefuseUnready(needsHostId: true);
        if (incoming.Exists(one => host.Find(one.Volume) is null && !host.Volumes.IsPostponed(one.Volume)))
        {
            await disks.LoseAsync(incoming, "a disk was cut off before the guest had arrived");
            return;
        }
        var generation = host.Membership.Generation;
        var waiting = incoming.FindAll(one =>
            host.Find(one.Volume) is not { ReadOnly: false } && granted.GetValueOrDefault(one.Start) != generation);
        if (waiting is [{ Peer: { } source } first, ..])
        {
            try
            {
                await disks.Peers.AskAsync(source, new PeerStep.Claim([.. waiting.Select(one => one.Disk)], host.Id, first.IsMigrating));
                waiting.ForEach(one => granted[one.Start] = generation);
            }
            catch (Refusal refused)
            {
                // A short migration can complete, and its source exit, before the first poll. The loop then claims the disks again.
                if (refused.Reason == OutgoingDisks.Stays && !first.IsMigrating)
                {
                    // A manager may be using the QMP socket. The writes stay held until QEMU has said whether it was migrated.
                    var phase = await disks.PhaseAsync(first);
                    if (NoteMigration(incoming, phase) || phase is null && !first.IsLibvirt)
                    {
                        return;
                    }
                }
                var isFinal = refused.Reason == OutgoingDisks.Stays
                    || await disks.Peers.IsDownAsync(source) && await disks.Peers.WriterAsync(first.Volume) is null;
                if (!isFinal)
                {
                    throw;
                }
                // G4: even if the writer is gone, this QEMU may have cached stale image metadata, so it must not write. In a file domain,
                // QEMU's own lock protects the image (F2).
                // G13: a paused guest takes no lock, and its source has kept it.
                var note = MigrationNote.FindOpen(host.Libvirt.Root, LibvirtAddress.DomainOf(first.Guest));
                if (!disks.IsFile || note is { Migration.Runs: false } && refused.Reason == OutgoingDisks.Stays)
                {
                    await disks.LoseAsync(incoming, refused.Reason == OutgoingDisks.Stays ? refused.Message : "the source host is down");
                    return;
                }
            }
        }
        using var held = await list.LockAsync(incoming.Select(one => one.Disk));
        foreach (var one in incoming.Where(one => list.Current(one) is { HasEnded: false }))
        {
            await host.Volumes.SetUseAsync(one.Volume, LayerUse.Top);
            list.Update([one], now => now with { State = AttachmentState.Writer, Peer = null, IsMigrating = false });
            granted.TryRemove(one.Start, out _);
            host.Log.Info($"{one.User} has arrived; volume {one.Volume} is writable here");
        }
        incoming.ForEach(one => host.Guests.At(one.Guest).Watch?.RefreshDisks());
    }
}
