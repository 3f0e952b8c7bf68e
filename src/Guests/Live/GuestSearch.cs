namespace OvirtSpm.Guests.Live;

/// <summary>Finds the QEMU that a request refers to, or that a task must be settled with.</summary>
sealed class GuestSearch(LiveHost host)
{
    /// <summary>Longer than the 5 s within which a watch reconnects.</summary>
    static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(8), PollInterval = TimeSpan.FromMilliseconds(50);

    public async Task<LiveGuest> NamedAsync(string name)
    {
        var (asked, watch) = host.Guests.Watches().FirstOrDefault(one => one.Asked.Name == name);
        return asked is null ? throw Refusal.NotFound($"guest '{name}' is not watched on host '{host.Membership.Identity.Name}'. "
            + "Specify its host with --on; 'spm guest list' shows the guests.")
            : await ReachAsync(asked, watch) ?? throw new Refusal(RefusalCode.Unavailable,
                $"guest '{name}' is not running: no QMP response at {asked.Qmp}.") { Reason = GuestWork.NoGuest };
    }

    /// <returns>The watched guest that has one of the volumes open, or null if there is none.</returns>
    public async Task<LiveGuest?> WithAsync(IReadOnlyList<Guid> volumes)
    {
        bool Had(GuestWatch watch) => watch.State.Disks.Any(disk => volumes.Contains(disk.Volume.Volume));
        foreach (var (asked, watch) in host.Guests.Watches().OrderBy(one => (one.Asked.Borrowed, !Had(one.Watch))))
        {
            try
            {
                // A QMP command would taint a libvirt domain that has nothing to do with the request.
                if (LibvirtAddress.DomainOf(asked.Qmp) is not null && !Had(watch) && !await HasOpenAsync(watch, volumes))
                {
                    continue;
                }
                if (await ReachAsync(asked, watch) is { } guest && await HasAsync(guest, volumes))
                {
                    return guest;
                }
            }
            catch (Refusal) when (!Had(watch))
            {
                // Ignore errors from unrelated guests.
            }
        }
        return null;
    }

    /// <returns>Null if the task's guest has exited.</returns>
    public async Task<LiveGuest?> OfAsync(GuestTask task, IReadOnlyList<Guid> involved)
    {
        if (task.Note.Qmp.Length == 0)
        {
            return await WithAsync(involved);
        }
        var (asked, watch) = host.Guests.Watches().FirstOrDefault(one => one.Asked.Qmp == task.Note.Qmp);
        if (asked is null)
        {
            return await ListensAsync(task.Note.Qmp) ? throw Refusal.Conflict(
                $"guest '{task.Note.Guest}' is no longer watched: 'spm guest watch --qmp {Shell.Word(task.Note.Qmp)}'.") : null;
        }
        return await ReachAsync(asked, watch) is { } guest && (await guest.HasBegunAsync(task) || await HasAsync(guest, involved)) ? guest : null;
    }

    /// <returns>Null if the guest at that address has stopped.</returns>
    /// <exception cref="Refusal">The guest does not respond, or is paused, so its agent cannot answer.</exception>
    public async Task<IGuestAgent?> AgentAtAsync(string qmp)
    {
        var (asked, watch) = host.Guests.Watches().FirstOrDefault(one => one.Asked.Qmp == qmp);
        if (asked is null || await ReachAsync(asked, watch) is not { } guest)
        {
            return null;
        }
        if (await guest.Orders.RunStatusAsync() != "running")
        {
            throw Refusal.Unavailable($"guest '{guest.Name}' is paused.");
        }
        return (await guest.ControlAsync()).Agent;
    }

    async Task<bool> HasOpenAsync(GuestWatch watch, IReadOnlyList<Guid> volumes)
    {
        // A guest that has just started may not be connected yet.
        for (var polls = 0; !watch.State.Connected && polls < 20; polls++)
        {
            await host.PauseAsync(PollInterval);
        }
        return watch.State.Files.Any(file => host.VolumeAt(file) is { } volume && volumes.Contains(volume));
    }

    static async Task<bool> HasAsync(LiveGuest guest, IReadOnlyList<Guid> volumes) =>
        volumes.Count > 0
        && await guest.LayoutAsync() is var graph
        // An encrypted image has no format node, so only its chain lists it.
        && graph.Images.Concat(graph.Chains.SelectMany(chain => chain.Images).Where(image => image.IsEncrypted))
            .Any(image => guest.VolumeOf(image) is { } volume && volumes.Contains(volume));

    /// <returns>Null if no QEMU is running.</returns>
    /// <exception cref="Refusal">QEMU is running but does not respond, or its QMP socket belongs to a manager.</exception>
    async Task<LiveGuest?> ReachAsync(WatchGuestRequest asked, GuestWatch watch)
    {
        if (asked.Borrowed)
        {
            return !watch.State.Connected ? null : throw Refusal.Conflict(
                $"the QMP socket of guest '{asked.Name}' belongs to its manager, so the node cannot change its disks. "
                + "Use that manager, or give the node a second socket with 'spm guest watch'.");
        }
        var listens = false;
        for (var began = host.Clock.GetTimestamp(); host.Clock.GetElapsedTime(began) < ConnectTimeout; await host.PauseAsync(PollInterval))
        {
            try
            {
                if (watch.Orders is { } orders)
                {
                    await orders.RunStatusAsync().WaitAsync(ConnectTimeout, host.Clock);
                    return new LiveGuest(host, asked, watch, orders);
                }
                // Probe a QMP socket only once, because a hung QEMU's listen backlog holds only a few connections.
                var mustProbe = !listens || LibvirtAddress.DomainOf(asked.Qmp) is not null;
                listens = !mustProbe || await ListensAsync(asked.Qmp);
                if (!listens)
                {
                    return null;
                }
            }
            catch (Exception silent) when (silent is QmpSessionException or TimeoutException)
            {
                // QEMU may have just exited.
            }
        }
        throw Refusal.Unavailable(LibvirtAddress.DomainOf(asked.Qmp) is not null
            ? $"guest '{asked.Name}' cannot be reached through libvirt: {watch.State.Detail}."
            : $"guest '{asked.Name}' does not respond to QMP at {asked.Qmp}. "
                + "QEMU is hung, or another program is connected to that socket.");
    }

    async Task<bool> ListensAsync(string qmp)
    {
        if (LibvirtAddress.DomainOf(qmp) is not null)
        {
            // A libvirt guest is alive as long as it is watched: the watch is removed when libvirt reports it stopped, but not while
            // libvirt is down.
            return host.Guests.At(qmp).Watch is not null;
        }
        // Wait briefly: a killed QEMU closes its connections a moment before its listening socket.
        await host.PauseAsync(PollInterval);
        try
        {
            await using var connection = await host.Connect(qmp).ConnectAsync(host.Ending);
            return true;
        }
        catch (IOException failed)
        {
            return failed.InnerException is System.Net.Sockets.SocketException { SocketErrorCode: System.Net.Sockets.SocketError.WouldBlock };
        }
    }
}
