namespace OvirtSpm.Guests.Live.Flows;

/// <summary>
/// G4, on the destination host: waits for the migration, has the source deactivate the disks, and only then makes them writable.
/// </summary>
sealed class MigrationFlow(LiveHost host, GuestTask task) : LiveFlow(host, task)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10), SourceInterval = TimeSpan.FromMilliseconds(500);

    long? arrivedAt;

    IReadOnlyList<Guid> Disks => Work.Note.Disks;

    List<Guid> Waiting => [.. Disks.Where(disk => Host.Find(disk) is not { ReadOnly: false })];

    /// <summary>QEMU may write when it opens its images read-write, and does not respond while that write is held.</summary>
    bool HoldsWrites => Waiting.Exists(disk => Host.Find(disk) is { HeldWrites: > 0 });

    public override async Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        if (((GuestWork.Migrate)asked).Via is not { } via)
        {
            var status = await guest.Orders.RunStatusAsync();
            var isDestination = status == "inmigrate"
                || status != "postmigrate" && (await guest.Orders.MigrationAsync()).Status == "completed";
            if (!isDestination)
            {
                throw Refusal.Conflict($"guest '{guest.Name}' is not the target of a migration: its QEMU is {status}.");
            }
            Work.Save(Work.Note with { IsForeign = true });
            return;
        }
        // Other URI schemes would let the caller make QEMU run programs or write files.
        if (!via.StartsWith("tcp:", StringComparison.Ordinal))
        {
            throw Refusal.Invalid($"'{via}' is not a migration address: tcp:HOST:PORT is expected.");
        }
        if (await guest.Orders.RunStatusAsync() != "inmigrate")
        {
            throw Refusal.Conflict($"the QEMU at {guest.Asked.Qmp} is not waiting for a migration. Start it with '-incoming defer'.");
        }
        var source = await SourceAsync() ?? throw Refusal.Conflict(
            $"no other host has volume {Disks[0]} active for writing, so there is no guest to migrate.");
        var runs = (await source.AskPeerAsync(new PeerStep.Look(Disks))).Runs;
        // Equivalent to -S: the guest stays paused after it arrives.
        await guest.Orders.RunAsync("stop");
        await guest.Orders.RunAsync("migrate-set-capabilities", new { Capabilities = new[] { new { Capability = "late-block-activate", State = runs } } });
        try
        {
            await guest.Orders.RunAsync("migrate-incoming", new { Uri = via });
        }
        catch (QmpCommandException refused)
        {
            throw Refusal.Invalid($"{refused.Message}. --via needs an address of the new host and a free port. The guest keeps running, "
                + "and the new QEMU is still waiting.");
        }
        Work.Save(Work.Note with { HasStarted = true, MustContinue = runs });
        DiagnosticLog.Migration.Debug($"QEMU listens on {via}; asking the source to send the guest");
        await source.AskPeerAsync(new PeerStep.Send(Disks, via));
    }

    public override async Task UnblockAsync()
    {
        foreach (var disk in Disks.Where(disk => Host.Find(disk) is { ReadOnly: true }))
        {
            try
            {
                // Hold writes again: a restarted node exports the volume read-only, and QEMU keeps reconnecting.
                await Host.Volumes.StandByAsync($"{disk}");
            }
            catch (Refusal changed) when (changed.Code != RefusalCode.Unavailable)
            {
                Work.Failure = changed;
            }
        }
        if (HoldsWrites && (Work.Note.HasStarted || Work.Note.IsForeign && await SourceAsync() is not null))
        {
            await TryTakeOverAsync(arrived: null);
        }
    }

    public override async Task SettleAsync(LiveGuest guest, TaskVolumes pool)
    {
        bool GaveUpBeforeArrival() => Work.GivesUp && arrivedAt is null && Waiting.Count > 0;
        if (Work.Note.IsForeign ? GaveUpBeforeArrival() : !Work.Note.HasStarted)
        {
            return;
        }
        var source = await SourceAsync();
        if (Waiting.Count > 0 && !await AwaitArrivalAsync(guest, source))
        {
            return;
        }
        if (Work.Note.MustContinue || Work.Note.IsForeign && guest.ResumesFrom(await guest.Orders.RunStatusAsync()))
        {
            await guest.Orders.RunAsync("cont");
        }
        else if (await guest.Orders.RunStatusAsync() == "paused")
        {
            await ActivateNodesAsync(guest);
        }
        Work.Status = Work.Status with
        {
            PauseMilliseconds = arrivedAt is { } since ? Math.Round(Host.Clock.GetElapsedTime(since).TotalMilliseconds, 1) : null,
        };
        Work.SaveBestEffort(Work.Note with { IsDone = true, MustContinue = false });
    }

    public override async Task AbandonAsync(TaskVolumes pool)
    {
        if (Work.Note.HasStarted && !Work.Note.IsDone && await SourceAsync() is { } source)
        {
            DiagnosticLog.Migration.Debug($"QEMU has exited; asking {source.Address} to keep the guest");
            await source.AskPeerAsync(new PeerStep.Abort(Disks, Work.Note.MustContinue));
            Work.Status = Work.Status with { Remark = "The guest stays on the source host." };
        }
        else if (Work.Note is { HasStarted: true, IsDone: false })
        {
            Work.Failure = Refusal.Unavailable("the new QEMU exited after the source QEMU, so the guest is not running. "
                + "Its disks are intact: start it again on this host.");
        }
        foreach (var disk in Disks.Where(disk => Host.Find(disk) is { ReadOnly: true }))
        {
            if (Work.Note.HasStarted || !await Host.Volumes.IsOpenAsync(disk))
            {
                await Host.Node().DeactivateAsync($"{disk}");
            }
        }
        if (Work.Note.HasStarted && Host.Guests.Watches().Any(one => one.Asked.Name == Work.Note.Guest))
        {
            await Host.Guests.ForgetAsync(Work.Note.Guest);
        }
    }

    /// <summary>F2: QEMU 10 neither locks the images of a paused guest nor loads their bitmaps until it is resumed.</summary>
    async Task ActivateNodesAsync(LiveGuest guest)
    {
        try
        {
            await guest.Orders.RunAsync("blockdev-set-active", new { Active = true });
        }
        catch (QmpCommandException refused)
        {
            // Earlier versions lack the command, and have activated the images on arrival.
            if (refused.ErrorClass != "CommandNotFound")
            {
                Work.Status = Work.Status with { Remark = $"{refused.Message}. The guest's disks are not locked until it is resumed." };
            }
        }
    }

    /// <returns>False if the task gave up.</returns>
    async Task<bool> AwaitArrivalAsync(LiveGuest guest, IPeerNode? source)
    {
        var polledAt = Host.Clock.GetTimestamp();
        var polling = Task.CompletedTask;
        for (var asking = guest.Orders.MigrationAsync(); ; await Host.PauseAsync(PollInterval))
        {
            var hasAnswered = asking.IsCompleted;
            var hasArrived = hasAnswered && (await asking).Status == "completed";
            if (hasArrived || HoldsWrites && (source is not null || Work.Note.HasStarted))
            {
                arrivedAt ??= Host.Clock.GetTimestamp();
                if (await TryTakeOverAsync(hasArrived ? guest : null))
                {
                    return true;
                }
            }
            else if (Work.GivesUp && hasAnswered && arrivedAt is null)
            {
                // The source guest is resumed only after this QEMU has exited.
                return Work.Note.HasStarted && await guest.Orders.TryAsync("quit") ? throw Refusal.Unavailable(
                    "the migration is being rolled back.") : false;
            }
            asking = hasAnswered ? guest.Orders.MigrationAsync() : asking;
            if (source is not null && arrivedAt is null && polling.IsCompleted && Host.Clock.GetElapsedTime(polledAt) > SourceInterval)
            {
                await polling;
                (polling, polledAt) = (PollSourceAsync(source), Host.Clock.GetTimestamp());
            }
        }
    }

    /// <param name="arrived">
    /// Null if a held write is the only evidence that the guest has arrived. QEMU is then not queried, because it would not respond.
    /// </param>
    async Task<bool> TryTakeOverAsync(LiveGuest? arrived)
    {
        try
        {
            if (await SourceAsync() is { } source)
            {
                if (Work.Note.HasStarted && !await IsAliveAfterReplyAsync(source, arrived))
                {
                    return false;
                }
                DiagnosticLog.Migration.Debug($"the guest has arrived; asking {source.Address} to release its disks");
                await source.AskPeerAsync(new PeerStep.Yield(Disks, arrived is not null || Work.Note.HasStarted, Quit: Work.Note.HasStarted));
            }
            foreach (var disk in Waiting)
            {
                DiagnosticLog.Migration.Debug($"making volume {disk} writable");
                await Host.Volumes.SetUseAsync(disk, LayerUse.Top);
            }
            return true;
        }
        catch (Exception later) when (later is Refusal or IOException)
        {
            Work.Waits(later.Message);
            await Host.PauseAsync(SourceInterval);
            return false;
        }
    }

    /// <summary>
    /// Waits for the source to respond, which may take long, and then checks that this QEMU is still alive. If it is not, the source QEMU
    /// has the only copy of the guest and must not be told to quit.
    /// </summary>
    async Task<bool> IsAliveAfterReplyAsync(IPeerNode source, LiveGuest? arrived)
    {
        await source.StatusAsync();
        // A held write proves that QEMU is alive, because it is dropped when QEMU disconnects.
        if (HoldsWrites)
        {
            return true;
        }
        // Throws if QEMU has exited.
        await (arrived?.Orders.RunStatusAsync() ?? Task.CompletedTask);
        return arrived is not null;
    }

    async Task PollSourceAsync(IPeerNode source)
    {
        var there = await source.AskPeerAsync(new PeerStep.Look(Disks));
        Work.Waits(null);
        Work.Progress = 0.99 * there.Progress;
        var hasStopped = there.State is "failed" or "cancelled" or "none";
        var wasResumedThere = there is { State: "completed", Runs: true };
        if (Work.Note.HasStarted && (hasStopped || wasResumedThere))
        {
            Work.Failure = Refusal.Unavailable($"the migration failed: {there.Error ?? "it is not running on the other host"}.");
        }
    }

    /// <returns>Null if no other host has one of the disks active for writing.</returns>
    async Task<IPeerNode?> SourceAsync()
    {
        foreach (var disk in Waiting)
        {
            if ((await Host.Node().AskAsync(new ListSnapshotsRequest($"{disk}"))).Host is { } id && id != Host.Id)
            {
                return Host.PeerAt((await Host.Membership.ReadRecordAsync(id))?.Url ?? "");
            }
        }
        return null;
    }
}
