namespace OvirtSpm.Guests.Attachments;

/// <summary>
/// G4 for attachments, on the source of a migration: yields the disks at the switchover, and reclaims them if the migration fails.
/// </summary>
/// <remarks>
/// A disk that another host expects stays active here until that host has become its writer or has given up. The destination thus never has
/// to infer from a missing writer that its copy of the guest is the valid one.
/// </remarks>
sealed class OutgoingDisks(AttachmentService disks)
{
    /// <summary>The refusal reason for a claim that will never be granted.</summary>
    public const string Stays = "GUEST_STAYS";

    static readonly TimeSpan FastPoll = TimeSpan.FromMilliseconds(50), SlowPoll = TimeSpan.FromMilliseconds(250);
    static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(3), LongestSwitch = TimeSpan.FromSeconds(30);

    readonly LiveHost host = disks.Host;
    readonly AttachmentList list = disks.List;

    public async Task ExpectAsync(PeerStep.Expect asked)
    {
        var own = list.All.Find(one =>
            one.Disk == asked.Disk && !one.HasEnded && one.State is AttachmentState.Writer or AttachmentState.Yielded)
            ?? throw Refusal.Conflict(
                "it was activated by hand, or its guest has stopped. Restart the guest there once, or migrate it with "
                + "'spm guest migrate-prepare' and 'migrate-settle'.");
        if (own.State == AttachmentState.Yielded)
        {
            if (own.Peer != asked.Host)
            {
                throw Refusal.Conflict("an earlier migration has not finished. Try again in a moment.");
            }
            return;
        }
        RefuseInTask(own);
        var phase = await disks.PhaseAsync(own);
        for (var polls = 0; phase is null && own.IsLibvirt && polls < 10; polls++, phase = await disks.PhaseAsync(own))
        {
            await host.PauseAsync(SlowPoll);
        }
        if (own.IsLibvirt && phase is not (MigrationPhase.Sending or MigrationPhase.Switching))
        {
            throw Refusal.Conflict($"{own.User} is using it there, and is not being migrated. Stop or migrate that guest first.");
        }
        await ReconnectAsync(own);
        await BitmapRoom.TryProvideAsync(host, [own.Volume]);
        using var held = await list.LockAsync(own.Disk);
        disks.Tasks.Exclusively(() =>
        {
            // A task may have begun meanwhile. Once the disk has a peer, none can.
            RefuseInTask(own);
            // Assign a new Start, so that stale observations of an earlier migration cannot cancel this one.
            list.Update([own], one => one.State != AttachmentState.Writer ? one : one with
            {
                Volume = asked.Volume, Peer = asked.Host, Start = Guid.NewGuid(),
                IsMigrating = phase is MigrationPhase.Sending or MigrationPhase.Switching,
            });
        });
    }

    public async Task YieldAsync(PeerStep.Claim asked)
    {
        List<Attachment> Claimed() => asked.Disks.Distinct()
            .Select(disk => list.All.Find(one => one.Disk == disk && one.IsLeaving && one.Peer == asked.Host) ?? throw StaysHere).ToList();
        if (Claimed().Find(one => one.State == AttachmentState.Writer) is { } writer)
        {
            await RefuseUnlessLeftAsync(writer, asked.IsDestination);
        }
        List<Attachment> claimed;
        using (await list.LockAsync(asked.Disks))
        {
            list.Update(claimed = Claimed(), one => one with { State = AttachmentState.Yielded, WasYielded = true });
            await HoldAsync(claimed);
        }
        // A QEMU that was resumed just before its reads were held has cached the image, and must remain its only writer.
        if (claimed.Find(one => !one.HasEnded) is { } there
            && await disks.PhaseAsync(there) is MigrationPhase.None or MigrationPhase.Arrived)
        {
            await ReclaimAsync(claimed);
            throw StaysHere;
        }
    }

    /// <inheritdoc cref="ManagedDisks.ReleaseAsync"/>
    public async Task ReleaseAsync(IReadOnlyList<Attachment> attachments)
    {
        list.Update(attachments, one => one with { HasEnded = true });
        foreach (var one in attachments.Select(list.Current).OfType<Attachment>())
        {
            if (one is { IsLeaving: false, IsCovered: false } && !disks.IsInTask(one))
            {
                // On failure, the loop in ManagedDisks retries and reports the error.
                await disks.DetachAsync(one)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            }
        }
        for (var began = host.Clock.GetTimestamp();
            attachments.Any(one => one.IsLeaving && list.Current(one) is not null) && host.Clock.GetElapsedTime(began) < ReleaseTimeout;)
        {
            await host.PauseAsync(FastPoll);
        }
    }

    /// <summary>Follows an outgoing migration until none of the guest's disks is still being handed over.</summary>
    public async Task FollowAsync(string guest)
    {
        long? yieldedAt = null;
        for (var round = 0; list.All.FindAll(one => one.Guest == guest && one.IsLeaving) is [var first, ..] leaving; round++)
        {
            var phase = first.HasEnded ? null : await disks.PhaseAsync(first);
            var runsHere = phase is MigrationPhase.None or MigrationPhase.Arrived;
            var yielded = leaving.FindAll(one => one.State == AttachmentState.Yielded);
            foreach (var one in leaving.Except(yielded))
            {
                var hasFailed = one.IsMigrating && runsHere;
                var isPeerCheckDue = round % 4 == 3 || one.HasEnded;
                if (hasFailed || isPeerCheckDue && !await disks.Peers.HasAsync(one.Peer!.Value, one.Volume))
                {
                    list.Update([one], now => now.State == AttachmentState.Writer ? now with { Peer = null, IsMigrating = false } : now);
                }
                else if (phase == MigrationPhase.Switching)
                {
                    list.Update([one], now => now with { IsMigrating = true });
                }
            }
            if (yielded.Count > 0 && yieldedAt is null)
            {
                // The node may have restarted in the middle of the yield.
                using var held = await list.LockAsync(yielded.Select(one => one.Disk));
                await HoldAsync(yielded.FindAll(one => list.Current(one)?.State == AttachmentState.Yielded));
            }
            yieldedAt = yielded.Count > 0 ? yieldedAt ?? host.Clock.GetTimestamp() : null;
            var isLate = yieldedAt is { } since && host.Clock.GetElapsedTime(since) > LongestSwitch;
            foreach (var one in yielded)
            {
                await ConcludeAsync(one, runsHere || isLate || host.Find(one.Volume) is { HeldWrites: > 0 });
            }
            await host.PauseAsync(isLate ? 4 * SlowPoll : yielded.Count > 0 || first.HasEnded ? FastPoll : SlowPoll);
        }
    }

    static Refusal StaysHere => new(RefusalCode.Conflict, "the guest has stayed on the source host.") { Reason = Stays };

    /// <summary>An idle guest has not reconnected since a restart of the node, and its flush at the switchover would fail.</summary>
    async Task ReconnectAsync(Attachment own)
    {
        if (!own.IsLibvirt || !host.Active().Any(active => host.Volumes.AbsentUsersOf(Guid.Parse(active.Volume)) is not []))
        {
            return;
        }
        var all = await host.Volumes.ReadAsync();
        var chain = SnapshotList.ChainOf(VolumeLookup.Find($"{own.Volume}", all), all);
        if (chain.Any(volume => host.Volumes.AbsentUsersOf(volume.Uuid) is not []))
        {
            await (await new GuestSearch(host).NamedAsync(own.GuestName!)).ReconnectAsync(chain);
        }
    }

    void RefuseInTask(Attachment own)
    {
        if (disks.IsInTask(own))
        {
            throw Refusal.Conflict($"a task is running on {own.User}. Try again when 'spm task list' shows that it has finished.");
        }
    }

    async Task RefuseUnlessLeftAsync(Attachment writer, bool isDestination)
    {
        var phase = writer.HasEnded ? null : await disks.PhaseAsync(writer);
        var hasExited = writer.HasEnded || phase is null && !writer.IsLibvirt && !await host.Volumes.IsOpenAsync(writer.Volume);
        if (phase != MigrationPhase.Switching && !(hasExited && isDestination))
        {
            throw hasExited || phase is MigrationPhase.None or MigrationPhase.Arrived ? StaysHere
                : Refusal.Unavailable($"{writer.User} has not been paused for the switchover on the source host. If 'virsh list' fails "
                    + "or hangs there, run 'systemctl restart libvirtd'.");
        }
    }

    async Task HoldAsync(IReadOnlyList<Attachment> yielded)
    {
        foreach (var one in yielded.Where(one => host.Find(one.Volume) is not null))
        {
            try
            {
                await host.Volumes.SetUseAsync(one.Volume, LayerUse.Yielded);
            }
            catch (Refusal cannotHold) when (cannotHold.Code == RefusalCode.Conflict)
            {
                host.Log.Warn($"{one.User} cannot resume here if its migration fails: {cannotHold.Message}");
                await host.Node().DeactivateAsync($"{one.Volume}", force: true);
            }
        }
    }

    /// <param name="isWanted">The QEMU here has been resumed, or has outlived the switchover.</param>
    async Task ConcludeAsync(Attachment yielded, bool isWanted)
    {
        var peer = yielded.Peer!.Value;
        var users = await host.Volumes.OtherUsersAsync(yielded.Volume);
        var writer = users.Where(user => user.Writes).Select(user => (int?)user.Host).FirstOrDefault();
        var isGivenUp = writer is null && (users.All(user => user.Host != peer) || await disks.Peers.IsDownAsync(peer));
        if (yielded.HasEnded)
        {
            await (writer is not null || isGivenUp ? disks.DetachAsync(yielded) : Task.CompletedTask);
        }
        else if ((writer is not null || isGivenUp) && await IsStaleAsync(yielded, hasOtherWriter: writer is not null))
        {
            await disks.LoseAsync([yielded], "the destination has been its writer");
        }
        else if (isGivenUp)
        {
            await (host.Find(yielded.Volume) is null ? disks.LoseAsync([yielded], "it was cut off") : ReclaimAsync([yielded]));
        }
        else if (writer is { } other && isWanted && !disks.IsFile)
        {
            try
            {
                await disks.Peers.AskAsync(other, new PeerStep.GiveWay(yielded.Disk));
            }
            catch (Refusal refused) when (refused.TransportError is null)
            {
                await (refused.Reason == AttachRequest.InUse ? disks.LoseAsync([yielded], "it runs on the destination")
                    : Task.CompletedTask);
            }
        }
    }

    /// <summary>G13: a guest whose migration the nodes run never continues with memory that is older than its disks.</summary>
    async Task<bool> IsStaleAsync(Attachment yielded, bool hasOtherWriter)
    {
        if (MigrationNote.FindOpen(host.Libvirt.Root, LibvirtAddress.DomainOf(yielded.Guest)) is not { } note)
        {
            return false;
        }
        if (hasOtherWriter)
        {
            // While the tunnel is open, libvirt may still end this QEMU itself.
            return note.IsCut;
        }
        var volume = VolumeLookup.Find($"{yielded.Volume}", await host.Volumes.ReadAsync());
        return await host.Volumes.LastWriterAsync(volume) is { } last && last != host.Id;
    }

    async Task ReclaimAsync(List<Attachment> yielded)
    {
        using var held = await list.LockAsync(yielded.Select(one => one.Disk));
        // Record this first, so that no further claim is granted, even after a restart of the node.
        list.Update(yielded, one => one.State == AttachmentState.Yielded ? one with { Peer = host.Id } : one);
        foreach (var one in yielded.Where(one => list.Current(one)?.State == AttachmentState.Yielded))
        {
            await host.Volumes.SetUseAsync(one.Volume, LayerUse.Top);
            list.Update([one], now => now with { State = AttachmentState.Writer, Peer = null, IsMigrating = false });
            host.Log.Info($"the migration of {one.User} failed; volume {one.Volume} is writable here again");
            host.Guests.At(one.Guest).Watch?.RefreshDisks();
        }
    }
}
