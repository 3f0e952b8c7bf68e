using System.Net.Sockets;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Workflows.Hosts;

/// <summary>Moves a host's guests to other hosts, in a task of any node. It keeps no state, and can be repeated.</summary>
/// <param name="url">The node that runs the task.</param>
sealed class Evacuation(WorkflowContext context, string url, EvacuateHostRequest request)
{
    static readonly TimeSpan ReplyTimeout = GuestMoves.ReplyTimeout;

    readonly List<GuestReply> watched = [];
    readonly List<DefinitionReply> registered = [];
    readonly long began = context.Clock.GetTimestamp();
    IReadOnlyList<HostReply> hosts = [];
    List<string> domains = [];
    HostReply from = null!;
    GuestMoves moves = null!;

    /// <summary>Why a node of the source host did not respond; null if all did.</summary>
    string? silence;

    string Source => from.Name;

    /// <exception cref="Refusal">The host is not known to be free of guests.</exception>
    public async Task RunAsync()
    {
        var target = await ChooseHostsAsync();
        moves = new(context, url, request, target);
        if (await ClusterManager.StandbyCommandAsync(Source) is { } standby)
        {
            throw Refusal.Conflict("a cluster manager runs the guests, and would undo their moves. "
                + $"Run '{standby}' and 'spm host maintenance {Shell.Word(Source)} on' instead.");
        }
        domains = await GuestMoves.DomainsWithAsync(context, Source);
        List<string> answering = [];
        foreach (var domain in domains)
        {
            if (await TryBeginMaintenanceAsync(domain))
            {
                answering.Add(domain);
            }
        }
        // R65: a host that has withdrawn from one domain sends its guests through another.
        if (answering is [var first, ..] && !answering.Contains(url))
        {
            (url, moves) = (first, new(context, first, request, target));
        }
        var isUp = silence is null || await Refusal.OrNullAsync(ListAsync) is not null;
        if (!isUp)
        {
            await RefuseRunningMachineAsync();
        }
        moves.Change(now => now);
        foreach (var guest in watched.DistinctBy(guest => guest.Qmp).Where(guest => LibvirtAddress.DomainOf(guest.Qmp) is null))
        {
            moves.Add(new(guest.Name, EvacuatedGuest.Left, "libvirt does not manage it. Use 'spm guest migrate' with --qmp."));
        }
        if (silence is not null)
        {
            context.Warn(answering is [] ? $"'{Source}' is not in maintenance, and only its registered guests are known: {silence}"
                : $"one domain of '{Source}' has not entered maintenance: {silence}");
        }
        var handled = isUp ? await MigrateAllAsync() : [];
        await StartRegisteredAsync(registered.Where(guest => !handled.Contains(guest.Uuid)));
        if (!isUp && moves.Outcomes is [])
        {
            foreach (var disk in await ActiveDisksAsync())
            {
                moves.Add(new(disk, EvacuatedGuest.Left, $"this disk is active on '{Source}', so its guest may still run."));
            }
        }
        if (moves.Left is { } left)
        {
            var advice = isUp || await ActiveDisksAsync() is [] ? "Fix the causes" : Advice.ReleaseHost(Source);
            var mayRestart = isUp && !request.RestartOthers && moves.Outcomes.Any(one => one.Error is not null && IsRegistered(one.Guest));
            throw Refusal.Conflict($"not moved from '{Source}': {left}. {advice}, and repeat the command."
                + (mayRestart ? " With --restart-others, it shuts down the registered guests that cannot migrate." : ""));
        }
    }

    bool IsRegistered(string name) => registered.Exists(guest => guest.Name == name);

    /// <returns>The name of the host that receives all guests; null if they are spread.</returns>
    async Task<string?> ChooseHostsAsync()
    {
        await using var node = context.Connect(url, ReplyTimeout);
        hosts = await node.HostsAsync();
        from = MigrationHosts.Find(hosts, request.Disk);
        var target = request.To is null ? null : MigrationHosts.Find(hosts, request.To);
        // The guests of a failed host are only started, which a node of any release can do.
        if (await AnswersAsync())
        {
            MigrationHosts.RequireUpgraded(from);
            var receivers = hosts.Where(host => host.MayAnswer() && host.Name != Source && (target ?? host) == host).ToList();
            if (receivers is [var first, ..] && receivers.TrueForAll(MigrationHosts.IsOld))
            {
                MigrationHosts.RequireUpgraded(first);
            }
        }
        if (target is null)
        {
            return null;
        }
        if (target.Name == Source)
        {
            throw Refusal.Invalid($"'{Source}' is the host to evacuate. Choose another --to.");
        }
        if (target.Maintenance)
        {
            throw Refusal.Invalid($"'{target.Name}' is in maintenance, so it receives no guests. {MigrationHosts.WayBackFor(target.Name)}");
        }
        await node.OnAsync(target.Name);
        return target.Name;
    }

    /// <summary>Only a pool with an old node needs the answer now, so a host that is off delays no other.</summary>
    async Task<bool> AnswersAsync() => hosts.Any(MigrationHosts.IsOld)
        && (await Domains.PoolHosts.AskAsync(context.Connect, url, [Source], node => node.StatusAsync()))[0].Failure is null;

    /// <summary>Also collects the guests that the domain knows on the source host.</summary>
    async Task<bool> TryBeginMaintenanceAsync(string domain)
    {
        await using var node = context.Connect(domain, ReplyTimeout);
        registered.AddRange((await node.DefinitionsAsync()).Where(guest => guest.Host == Source));
        try
        {
            await node.SetPreferencesAsync(Source, new HostWishesRequest(null, Maintenance: true));
            var bringBack = registered.Exists(guest => guest.Wanted == DefinitionReply.Running || guest.AwaitsReturn == true);
            var wayBack = $"'{Source}' is in maintenance mode. {MigrationHosts.WayBackFor(Source)}{(bringBack ? " --bring-back" : "")}";
            moves.Change(now => now with { WayBack = wayBack });
            await node.OnAsync(Source);
            watched.AddRange(await node.GuestsAsync());
            return true;
        }
        catch (Refusal down) when (down.Code != RefusalCode.Denied)
        {
            silence = down.Message;
            return false;
        }
    }

    /// <summary>Guests outlive their node, and only that node can list them.</summary>
    async Task RefuseRunningMachineAsync()
    {
        if (from is { State: not "dead", Fenced: not true } && await NodeSocket.ProbeAsync(from.Url) == SocketError.ConnectionRefused)
        {
            throw Refusal.Unavailable($"'{Source}' is on, and may run guests, but its node does not respond. Start that node, and repeat "
                + "the command.");
        }
    }

    async Task<RunningGuestsReply> ListAsync()
    {
        // A host that is off refuses nothing, and its guests must not wait long for that.
        await using var node = context.Connect(url, silence is null ? ReplyTimeout : GuestMoves.RetryDelay);
        return await node.Toward(Source).RunningGuestsAsync();
    }

    /// <summary>Only libvirt knows all of the host's guests, so they are listed first and last.</summary>
    /// <returns>The guests that were running.</returns>
    async Task<HashSet<Guid>> MigrateAllAsync()
    {
        var (running, saved) = await ListAsync();
        foreach (var guest in saved)
        {
            context.Warn($"guest '{guest}' stays on '{Source}' with its saved memory, which a start on another host makes unusable.");
        }
        // Small guests still fit after the large ones.
        var leaving = running.OrderByDescending(guest => guest.MemoryBytes)
            .Select(guest => new LeavingGuest(guest.Uuid, guest.Name, Source, registered.Find(one => one.Uuid == guest.Uuid))).ToList();
        foreach (var record in leaving.Select(guest => guest.Record).OfType<DefinitionReply>())
        {
            await NoteHomeAsync(record);
        }
        await moves.MoveAsync(leaving);
        var remaining = (await ListAsync()).Running;
        foreach (var guest in remaining.Where(guest => !moves.Outcomes.Any(one => one.Guest == guest.Name && one.Error is not null)))
        {
            moves.Add(new(guest.Name, EvacuatedGuest.Left, "it was started during the evacuation."));
        }
        return [.. running.Concat(remaining).Select(guest => guest.Uuid)];
    }

    /// <summary>A guest that is on its way around a host in maintenance keeps that one as its home.</summary>
    async Task NoteHomeAsync(DefinitionReply guest)
    {
        if (guest.Home == Source || hosts.Any(host => host.Name == guest.Home && host.Maintenance))
        {
            return;
        }
        try
        {
            await using var node = context.Connect(url, ReplyTimeout);
            await node.SetGuestAsync($"{guest.Uuid}", new() { Home = Source });
        }
        catch (Refusal failed)
        {
            context.Warn($"--bring-back will not return guest '{guest.Name}': {failed.Message}");
        }
    }

    async Task StartRegisteredAsync(IEnumerable<DefinitionReply> guests)
    {
        foreach (var guest in guests.OrderByDescending(guest => guest.MemoryBytes))
        {
            context.Stop.ThrowIfCancellationRequested();
            // An earlier attempt may have ended between the stop and the start.
            var isHalfRestarted = request.RestartOthers && guest is { State: DefinitionReply.Stopped, AwaitsReturn: true };
            // A start on another host would make saved memory unusable.
            var isOff = guest is { State: DefinitionReply.Stopped or DefinitionReply.Stopping or DefinitionReply.Saved }
                or { Down: DownCause.Saved };
            if (isOff && !isHalfRestarted)
            {
                continue;
            }
            try
            {
                await NoteHomeAsync(guest);
                moves.Add(new(guest.Name, EvacuatedGuest.Started) { Host = await StartAsync(guest, new(OnlyIfWanted: !isHalfRestarted)) });
            }
            catch (Refusal failed)
            {
                moves.Add(isHalfRestarted ? new(guest.Name, EvacuatedGuest.Stopped) : new(guest.Name, EvacuatedGuest.Left, failed.Message));
            }
        }
    }

    /// <returns>The guest's new host.</returns>
    async Task<string> StartAsync(DefinitionReply guest, StartGuestRequest start)
    {
        await using var node = context.Connect(url);
        // The failed host may have been the SPM, whose successor must first take over.
        var patience = TimeSpan.FromSeconds((await node.StatusAsync()).FailoverBoundSeconds) + 2 * FenceAgents.Limit;
        while (true)
        {
            try
            {
                return await moves.StartAsync(guest, Source, start);
            }
            catch (Refusal later) when (later.Reason == AttachRequest.HostSilent && context.Clock.GetElapsedTime(began) < patience)
            {
                context.NoteOnce($"waiting for '{Source}' to be fenced");
            }
            await Task.Delay(GuestMoves.RetryDelay, context.Clock, context.Stop);
        }
    }

    /// <summary>A silent host may only be cut off. Fencing releases its disks.</summary>
    async Task<List<string>> ActiveDisksAsync()
    {
        List<string> disks = [];
        foreach (var domain in domains)
        {
            await using var node = context.Connect(domain, ReplyTimeout);
            var volumes = await node.AskAsync(ListVolumesRequest.WithoutSizes);
            disks.AddRange(volumes.Where(IsWrittenBySource).Select(volume => volume.Alias ?? volume.Volume));
        }
        return disks;

        bool IsWrittenBySource(VolumeReply one) => ActiveHost.Of(one).Any(host => host.Name == Source && host.Use == ActiveHost.Write);
    }
}
