namespace OvirtSpm.Guests.Migrations;

/// <summary>One attempt to migrate a guest: has libvirt run it through a tunnel, and ends it if it must not go on.</summary>
sealed class OutgoingMigration(MigrationHost host, MigrationOrder order, MigrationNote note)
{
    static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(500), SettleWait = TimeSpan.FromSeconds(10);

    readonly IMigratingGuest libvirt = host.Libvirt(note.Migration.Guest);
    readonly SourceSettling settling = new(host, note);
    readonly Convergence convergence = new(order.Request.TimeoutSeconds is { } limit ? TimeSpan.FromSeconds(limit) : null);
    bool isDestinationGone, hasBegunCopy;
    string? tunnelFailure;

    /// <summary>The pool knows that both hosts share the guest's files.</summary>
    public bool IsShared { get; init; }

    string Name => note.Migration.Name;

    string To => order.Destination.Name;

    /// <summary>Call this once the note is written. It is settled in any case, if need be after this has returned.</summary>
    public async Task RunAsync(IProgress<double> progress, Action<string> reportWait, CancellationToken stop)
    {
        Task<string?> migrating;
        Task settled;
        try
        {
            migrating = await MigrateAsync(progress, reportWait, stop);
        }
        finally
        {
            settled = settling.RunAsync();
        }
        await Task.WhenAll(migrating, settled).WaitAsync(SettleWait, host.Live.Clock, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var failure = migrating.IsCompleted ? await migrating : "libvirt has not reported its end";
        if (failure is null || settling.HasLeft)
        {
            return;
        }
        // After a kill, a QEMU would be that of a restart.
        var stays = !settling.WasKilled && host.HasQemu(note.Migration);
        if (stays)
        {
            stop.ThrowIfCancellationRequested();
        }
        throw Explain((tunnelFailure ?? failure).TrimEnd('.'), stays, settled.IsCompleted);
    }

    Refusal Explain(string failure, bool stays, bool isSettled)
    {
        var here = host.Live.Membership.Identity.Name;
        if (!stays && isSettled && !settling.WasKilled && !isDestinationGone)
        {
            return Refusal.Conflict($"guest '{Name}' has stopped during its migration.");
        }
        var outcome = (stays, isSettled) switch
        {
            (true, true) => $"It stays on '{here}'.",
            (false, true) when settling.WasKilled =>
                $"Its copy on '{here}' was destroyed, because '{To}' may have written to its disks.",
            _ => "The two hosts decide by themselves which one keeps it. 'spm guest list --all' shows where it runs.",
        };
        if (convergence.Verdict is { } verdict)
        {
            return Refusal.Conflict($"the migration of guest '{Name}' was given up {verdict}. {outcome}");
        }
        var cause = isDestinationGone ? "that host has stopped answering" : failure;
        var refusal = Refusal.Conflict($"guest '{Name}' could not migrate to '{To}': {cause}. {outcome}");
        if (!stays || !isSettled)
        {
            return Refusal.Unknown(refusal.Message);
        }
        if (isDestinationGone || tunnelFailure is not null)
        {
            return refusal.Because(IMigrationSource.OfDestination);
        }
        return hasBegunCopy ? refusal : refusal.Because(IMigrationSource.NotBegun);
    }

    /// <summary>Returns when the tunnel has closed. libvirt may then still wait for a disk that only the settling can release.</summary>
    /// <returns>libvirt's call, whose result is why it has failed.</returns>
    async Task<Task<string?>> MigrateAsync(IProgress<double> progress, Action<string> reportWait, CancellationToken stop)
    {
        using var destination = new TunnelClient(host.Members!, order.Destination.Url!, order.Caller);
        TunnelReply arrival;
        try
        {
            arrival = await destination.ExpectAsync(note.Migration);
        }
        catch (Refusal refused)
        {
            return Task.FromResult<string?>(tunnelFailure = refused.Message);
        }
        await using var tunnel = new SourceTunnel(destination, note.Migration.Id, settling);
        var connection = $"qemu+unix:///system?socket={tunnel.Listen(MigrationStreams.Libvirt)}";
        var memory = order.Request.Transport == "tcp" ? PlainAddress(arrival) : $"unix://{tunnel.Listen(MigrationStreams.Memory)}";
        var migrating = libvirt.RunAsync(connection, memory, movesDefinition: note.WasDefined, IsShared);
        await FollowAsync(Task.WhenAny(migrating, tunnel.Ended), tunnel, progress, reportWait, stop);
        tunnelFailure = tunnel.Failure;
        return migrating;
    }

    /// <summary>Without a setting, libvirt would offer the destination's host name, which may not resolve.</summary>
    string? PlainAddress(TunnelReply arrival) => arrival.HasMigrationHost ? null : $"tcp://{new Uri(order.Destination.Url!).Host}";

    async Task FollowAsync(
        Task migrating, SourceTunnel tunnel, IProgress<double> progress, Action<string> reportWait, CancellationToken stop)
    {
        using var ended = new CancellationTokenSource();
        var lost = host.AwaitLossAsync(order.Destination.Url!, ended.Token);
        var began = host.Live.Clock.GetTimestamp();
        while (await Task.WhenAny(migrating, Task.Delay(Poll, host.Live.Clock, CancellationToken.None)) != migrating)
        {
            var now = await libvirt.MeasureAsync();
            convergence.Take(now, host.Live.Clock.GetElapsedTime(began));
            hasBegunCopy |= now is { TotalBytes: > 0 };
            if (convergence.IsSlow && now is { IsPaused: false })
            {
                reportWait(Convergence.Slow);
            }
            else if (now is { TotalBytes: > 0 })
            {
                progress.Report(0.99 * (now.TotalBytes - now.RemainingBytes) / now.TotalBytes);
            }
            isDestinationGone = lost.IsCompleted;
            await (isDestinationGone ? tunnel.CutAsync() : Task.CompletedTask);
            // libvirt ignores this once the destination may have the guest.
            if (isDestinationGone || stop.IsCancellationRequested || convergence.Verdict is not null)
            {
                await libvirt.TryAbortAsync();
            }
        }
        await ended.CancelAsync();
    }
}
