using OvirtSpm.Monitor.Guests;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Hosts;

/// <param name="Result">One of the constants.</param>
sealed record EvacuatedGuest(string Guest, string Result, string? Error = null)
{
    public const string Migrated = "migrated", Started = "started", Left = "left", Stayed = "stayed";

    /// <summary>The host that runs the guest now; null if it was left.</summary>
    public string? Host { get; init; }
}

/// <param name="Target">Null if the guests were spread.</param>
/// <param name="Failure">Why the host is not known to be free of guests; null if it is.</param>
sealed record EvacuationResult(string? Target, IReadOnlyList<EvacuatedGuest> Guests, Refusal? Failure)
{
    /// <summary>How to return the host to service; null if it did not enter maintenance mode.</summary>
    public string? WayBack { get; init; }
}

/// <summary>Moves a host's guests to other hosts, one at a time. It keeps no state, and can be repeated.</summary>
/// <remarks>It only requests migrations and starts. R10, R11 and F2 keep a guest from running twice.</remarks>
/// <param name="nodes">This host's node of each domain.</param>
/// <param name="virsh">Null if virsh is not installed.</param>
sealed class Evacuation(WorkflowContext context, IReadOnlyList<string> nodes, RunVirsh? virsh, string transport)
{
    static readonly TimeSpan ReplyTimeout = PoolLibvirt.ReplyTimeout, RetryDelay = TimeSpan.FromSeconds(3);

    readonly List<EvacuatedGuest> outcomes = [];
    readonly List<GuestReply> watched = [];
    readonly List<(string Node, DefinitionReply Guest)> registered = [];
    readonly long began = context.Clock.GetTimestamp();
    PoolLibvirt hosts = null!;
    string source = "";
    string? target;
    bool isInMaintenance, hasNotedHome;

    /// <summary>Why a node of the source host did not respond; null if all did.</summary>
    string? silence;

    /// <summary>Receives each guest's outcome as soon as it is known.</summary>
    public Action<EvacuatedGuest> Report { get; init; } = _ => { };

    /// <summary>Whether a QEMU process runs on the machine that runs the command.</summary>
    public Func<bool> RunsQemu { get; init; } = QemuProcesses.AnyRuns;

    /// <summary>Whether the node's domain is shared, and has that host.</summary>
    public static async Task<bool> IsMemberAsync(NodeClient node, string host) =>
        (await node.HostsAsync()).Any(one => one.Name == host) && !LocalDomain.Is((await node.AskAsync(new GetDomainRequest())).Kind);

    /// <param name="to">Null spreads the guests, the largest first, by the hosts' free memory.</param>
    public async Task<EvacuationResult> RunAsync(string host, string? to)
    {
        await ChooseHostsAsync(host, to);
        if (await ClusterManager.StandbyCommandAsync(source) is { } standby)
        {
            throw Refusal.Conflict("a cluster manager runs the guests, and would undo their moves. "
                + $"Run '{standby}' and 'spm host maintenance {Shell.Word(source)} on' instead.");
        }
        foreach (var url in nodes)
        {
            await BeginMaintenanceAsync(url);
        }
        foreach (var guest in watched.DistinctBy(guest => guest.Qmp).Where(guest => !IsOfLibvirt(guest)))
        {
            Add(new(guest.Name, EvacuatedGuest.Left, "libvirt does not manage it. Use 'spm guest migrate' with --qmp."));
        }
        var isUp = silence is null || watched is not [];
        if (isUp)
        {
            await MigrateAllAsync();
        }
        if (silence is not null)
        {
            context.Warn($"'{source}' is not in maintenance, and only its registered guests are known: {silence}");
        }
        var listing = isUp ? Task.FromResult<List<ListedDomain>?>([]) : TryListAsync();
        await Task.WhenAny(listing, Task.Delay(RetryDelay, context.Clock, context.Stop));
        // A host that is off never answers, and its guests must not wait for that.
        if (listing.IsCompleted)
        {
            AddGuestsWithoutNode(await listing);
        }
        await StartRegisteredAsync();
        if (outcomes is [])
        {
            AddGuestsWithoutNode(await listing);
            await (await listing is null ? FindActiveDisksAsync() : Task.CompletedTask);
        }
        var isAlive = listing is { IsCompletedSuccessfully: true, Result: not null };
        var bringBack = hasNotedHome ? " --bring-back" : "";
        return new(target, outcomes, await DescribeFailureAsync(isAlive))
        {
            WayBack = isInMaintenance ? $"'{source}' is in maintenance mode. {PoolLibvirt.WayBackFor(source)}{bringBack}" : null,
        };
    }

    static bool IsOfLibvirt(GuestReply guest) => LibvirtAddress.DomainOf(guest.Qmp) is not null;

    async Task ChooseHostsAsync(string host, string? to)
    {
        hosts = await PoolLibvirt.ReadAsync(context, nodes[0], virsh, transport);
        source = hosts.Find(host).Name;
        if (to is not null && hosts.Find(to).Name == source)
        {
            throw Refusal.Invalid($"'{source}' is the host to evacuate. Choose another --to.");
        }
        target = to is null ? null : await hosts.RequireReceiverAsync(context, to);
    }

    /// <summary>Also collects the guests that the domain knows on the source host.</summary>
    async Task BeginMaintenanceAsync(string url)
    {
        await using var node = context.Connect(url, ReplyTimeout);
        if (!await IsMemberAsync(node, source))
        {
            return;
        }
        registered.AddRange((await node.DefinitionsAsync()).Where(guest => guest.Host == source).Select(guest => (url, guest)));
        try
        {
            await node.SetPreferencesAsync(source, new HostWishesRequest(null, Maintenance: true));
            isInMaintenance = true;
            await node.OnAsync(source);
            watched.AddRange(await node.GuestsAsync());
        }
        catch (Refusal down) when (down.Code != RefusalCode.Denied)
        {
            silence = down.Message;
        }
    }

    /// <summary>Only libvirt knows all of the host's guests, so it is asked first and last.</summary>
    async Task MigrateAllAsync()
    {
        if (virsh is null && !watched.Exists(IsOfLibvirt))
        {
            if (source != hosts.Here)
            {
                context.Warn($"virsh is not installed, so libvirt guests without disks in the pool may still run on '{source}'.");
            }
            return;
        }
        var from = hosts.LibvirtOf(source);
        Departure departure;
        try
        {
            departure = await Departure.OpenAsync(context, hosts, source);
        }
        catch (Refusal down) when (!ShowsGuests())
        {
            context.Warn($"libvirt does not respond, so guests without disks in the pool may still run on '{source}': {down.Message}");
            return;
        }
        foreach (var guest in await from.ListAsync("--inactive", "--with-managed-save"))
        {
            context.Warn($"guest '{guest.Name}' stays on '{source}' with its saved memory, which a start on another host makes unusable.");
        }
        foreach (var guest in await InTurnAsync(departure, await from.ListAsync()))
        {
            await TryAsync(guest.Name, EvacuatedGuest.Migrated, () => departure.MigrateAsync(guest, RecordOf(guest.Name), target));
        }
        var remaining = (await from.ListAsync()).Select(guest => guest.Name);
        foreach (var guest in remaining.Where(guest => !outcomes.Exists(one => one.Guest == guest && one.Error is not null)))
        {
            outcomes.RemoveAll(one => one.Guest == guest);
            Add(new(guest, EvacuatedGuest.Left, "it was started during the evacuation."));
        }
    }

    /// <summary>Guests outlive libvirtd, so its silence does not show that a host is idle.</summary>
    bool ShowsGuests() => watched.Exists(IsOfLibvirt) || (source == hosts.Here && RunsQemu());

    DefinitionReply? RecordOf(string guest) => registered.Find(one => one.Guest.Name == guest).Guest;

    /// <summary>Small guests still fit after the large ones.</summary>
    async Task<IEnumerable<ListedDomain>> InTurnAsync(Departure departure, List<ListedDomain> guests)
    {
        Dictionary<ListedDomain, long> sizes = [];
        foreach (var guest in guests.Where(_ => target is null))
        {
            try
            {
                sizes[guest] = (await departure.MemoryOfAsync(guest, RecordOf(guest.Name))).Bytes;
            }
            catch (Refusal)
            {
                // Its migration reports the cause.
            }
        }
        return guests.OrderByDescending(sizes.GetValueOrDefault);
    }

    /// <summary>A guest that is on its way around a host in maintenance keeps that one as its home.</summary>
    async Task NoteHomeAsync(DefinitionReply guest)
    {
        if (hosts.Hosts.Any(host => host.Name == guest.Home && host.Name != source && host.Maintenance))
        {
            return;
        }
        try
        {
            await using var node = context.Connect(nodes[0], ReplyTimeout);
            await node.SetGuestAsync($"{guest.Uuid}", new() { Home = source });
            hasNotedHome = true;
        }
        catch (Refusal failed)
        {
            context.Warn($"--bring-back will not return guest '{guest.Name}': {failed.Message}");
        }
    }

    async Task StartRegisteredAsync()
    {
        foreach (var (url, guest) in registered.OrderByDescending(one => target is null ? one.Guest.MemoryBytes : 0))
        {
            // A start on another host would make saved memory unusable.
            var isOff = guest is { State: DefinitionReply.Stopped or DefinitionReply.Stopping or DefinitionReply.Saved }
                or { Down: DownCause.Saved };
            if (!isOff && !outcomes.Exists(done => done.Guest == guest.Name))
            {
                await TryAsync(guest.Name, EvacuatedGuest.Started, () => StartAsync(url, guest));
            }
        }
    }

    /// <returns>The guest's new host.</returns>
    async Task<string> StartAsync(string url, DefinitionReply guest)
    {
        var host = target ?? (await new HostLoads(context, url).ChooseAsync(guest.Name, HostLoads.MemoryOf(guest), guest, source))[0];
        await using var node = context.Connect(url);
        await node.OnAsync(host);
        // The failed host may have been the SPM, whose successor must first take over.
        var patience = TimeSpan.FromSeconds((await node.StatusAsync()).FailoverBoundSeconds) + 2 * FenceAgents.Limit;
        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                foreach (var warning in (await node.StartGuestAsync($"{guest.Uuid}", new(OnlyIfWanted: true))).Warnings ?? [])
                {
                    context.Warn(warning);
                }
                return host;
            }
            catch (Refusal later) when (later.Reason == AttachRequest.HostSilent && context.Clock.GetElapsedTime(began) < patience)
            {
                if (isFirst)
                {
                    context.Note($"waiting for '{source}' to be fenced");
                }
            }
            await Task.Delay(RetryDelay, context.Clock, context.Stop);
        }
    }

    /// <summary>Guests outlive their node, so a host whose node is down may still run some.</summary>
    void AddGuestsWithoutNode(List<ListedDomain>? running)
    {
        foreach (var guest in running ?? [])
        {
            Add(new(guest.Name, EvacuatedGuest.Left, $"it runs on '{source}', whose node does not respond. Start that node."));
        }
    }

    /// <summary>libvirt is silent if its host is off, but also if the user cannot log in there. Fencing releases the disks.</summary>
    async Task FindActiveDisksAsync()
    {
        foreach (var disk in await ActiveDisksAsync())
        {
            Add(new(disk, EvacuatedGuest.Left, $"this disk is active on '{source}', so its guest may still run."));
        }
    }

    async Task<List<string>> ActiveDisksAsync()
    {
        List<string> disks = [];
        foreach (var url in nodes)
        {
            await using var node = context.Connect(url, ReplyTimeout);
            var volumes = await node.AskAsync(ListVolumesRequest.WithoutSizes);
            disks.AddRange(volumes.Where(IsWrittenBySource).Select(volume => volume.Alias ?? volume.Volume));
        }
        return disks;

        bool IsWrittenBySource(VolumeReply one) => ActiveHost.Of(one).Any(host => host.Name == source && host.Use == ActiveHost.Write);
    }

    /// <returns>Null if the source's libvirt does not respond.</returns>
    async Task<List<ListedDomain>?> TryListAsync()
    {
        try
        {
            return virsh is null ? null
                : await hosts.LibvirtOf(source).ListAsync().WaitAsync(ReplyTimeout, context.Clock, context.Stop);
        }
        catch (Exception down) when (down is Refusal or TimeoutException)
        {
            return null;
        }
    }

    async Task TryAsync(string guest, string result, Func<Task<string>> move)
    {
        context.Stop.ThrowIfCancellationRequested();
        try
        {
            await (RecordOf(guest) is { } record ? NoteHomeAsync(record) : Task.CompletedTask);
            Add(new(guest, result) { Host = await move() });
        }
        catch (Refusal failed)
        {
            Add(new(guest, EvacuatedGuest.Left, failed.Message));
        }
    }

    void Add(EvacuatedGuest outcome)
    {
        outcomes.Add(outcome);
        Report(outcome);
    }

    async Task<Refusal?> DescribeFailureAsync(bool isAlive)
    {
        var left = outcomes.Where(one => one.Error is not null).Select(one => one.Guest).ToList();
        if (left is [])
        {
            return null;
        }
        var advice = isAlive || await ActiveDisksAsync() is []
            ? "Fix the causes" : Advice.ReleaseHost(source);
        return Refusal.Conflict($"not moved from '{source}': {string.Join(", ", left)}. {advice}, and repeat the command.");
    }
}
