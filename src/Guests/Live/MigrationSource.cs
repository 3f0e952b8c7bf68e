namespace OvirtSpm.Guests.Live;

/// <summary>G4: the source host's part of a migration.</summary>
/// <param name="refuseBusy">Throws if the named guest has a running task.</param>
sealed class MigrationSource(LiveHost host, Action<string> refuseBusy)
{
    /// <summary>Short, because the guest is paused during this wait.</summary>
    static readonly TimeSpan QuitTimeout = TimeSpan.FromSeconds(2);

    readonly GuestSearch search = new(host);

    public async Task<PeerReply> QueryAsync(IReadOnlyList<Guid> disks)
    {
        var guest = await search.WithAsync(disks) ?? throw Unwatched;
        var (status, progress, error) = await guest.Orders.MigrationAsync();
        var runStatus = await guest.Orders.RunStatusAsync();
        return new PeerReply(State: status, Progress: progress, Error: error, Runs: runStatus == "running" || guest.ResumesFrom(runStatus));
    }

    public async Task SendAsync(PeerStep.Send asked)
    {
        var guest = await search.WithAsync(asked.Disks) ?? throw Unwatched;
        refuseBusy(guest.Name);
        var written = await guest.DisksAsync([], await host.Volumes.ReadAsync());
        var hasSameDisks = written.Select(disk => disk.Top.Uuid).ToHashSet().SetEquals(asked.Disks);
        if (!hasSameDisks)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' and the QEMU that is waiting for it have different disks. "
                + "Run 'spm guest migrate-prepare' again, for all of them.");
        }
        if (!(await guest.ControlAsync()).WaitsForDecision || asked.Disks.Any(disk => host.Find(disk) is { Exclusive: true }))
        {
            throw Refusal.Unsupported($"guest '{guest.Name}' is managed by libvirt, which must migrate it itself, "
                + "or it has a disk that is active with --exclusive.");
        }
        await BitmapRoom.TryProvideAsync(host, asked.Disks);
        DiagnosticLog.Migration.Debug($"sending guest '{guest.Name}' to {asked.Via}");
        await guest.Orders.RunAsync("migrate", new { Uri = asked.Via });
    }

    public async Task AbortAsync(PeerStep.Abort asked)
    {
        if (await search.WithAsync(asked.Disks) is not { } guest)
        {
            return;
        }
        DiagnosticLog.Migration.Debug($"cancelling the migration of guest '{guest.Name}'");
        await guest.Orders.RunAsync("migrate_cancel");
        if (await StatusAsync(guest) == "postmigrate" && asked.Continue && asked.Disks.All(disk => host.Find(disk) is { ReadOnly: false }))
        {
            await guest.Orders.RunAsync("cont");
        }
    }

    public async Task YieldAsync(PeerStep.Yield asked)
    {
        var disks = asked.Disks.Where(disk => host.Find(disk) is not null).ToList();
        var guest = await search.WithAsync(disks);
        if (guest is not null && await StatusAsync(guest) is not "postmigrate" and var status)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is {status} on host '{host.Membership.Identity.Name}', so its disks stay there. "
                + "If it was resumed there, stop the other QEMU.");
        }
        if (guest is null && disks.Count > 0 && !asked.HasArrived)
        {
            throw Unwatched;
        }
        if (guest is not null && asked.Quit)
        {
            // Quit before deactivating: QEMU flushes its disks before it replies, and would wait for closed sockets to reappear.
            await Task.WhenAny(guest.Orders.RunAsync("quit"), host.PauseAsync(QuitTimeout));
        }
        foreach (var disk in disks)
        {
            DiagnosticLog.Migration.Debug($"releasing volume {disk} to the destination");
            // NBD has no locks, so only deactivation keeps a guest that is resumed here from writing.
            await host.Node().DeactivateAsync($"{disk}", force: guest is not null);
        }
        if (guest is not null && asked.Quit)
        {
            await host.Guests.ForgetAsync(guest.Name);
        }
    }

    Refusal Unwatched => Refusal.Conflict($"host '{host.Membership.Identity.Name}' watches no guest that has these disks. If the guest is "
        + "running, run 'spm guest watch' there. If it has exited, stop the new QEMU and deactivate the disks on both hosts.");

    /// <summary>
    /// Returns the run state after "finish-migrate" has passed. The destination sees the migration complete slightly before the source.
    /// </summary>
    async Task<string> StatusAsync(LiveGuest guest)
    {
        for (var polls = 0; ; polls++)
        {
            if (await guest.Orders.RunStatusAsync() is var status && (status != "finish-migrate" || polls == 1000))
            {
                return status;
            }
            await host.PauseAsync(TimeSpan.FromMilliseconds(2));
        }
    }
}
