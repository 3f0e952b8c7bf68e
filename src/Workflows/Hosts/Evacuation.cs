using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Workflows.Hosts;

/// <param name="Result"><c>migrated</c>, <c>started</c> or <c>left</c>.</param>
sealed record EvacuatedGuest(string Guest, string Result, string? Error = null);

/// <param name="Failure">Why the host is not known to be free of guests; null if it is.</param>
sealed record EvacuationResult(string Target, IReadOnlyList<EvacuatedGuest> Guests, Refusal? Failure)
{
    /// <summary>How to return the host to service; null if it did not enter maintenance mode.</summary>
    public string? WayBack { get; init; }
}

/// <summary>Moves a host's guests to another host, one at a time. It keeps no state, and can be repeated.</summary>
/// <remarks>It only requests migrations and starts. R10, R11 and F2 keep a guest from running twice.</remarks>
/// <param name="nodes">This host's node of each domain.</param>
/// <param name="virsh">Null if virsh is not installed.</param>
sealed class Evacuation(WorkflowContext context, IReadOnlyList<string> nodes, RunVirsh? virsh, string transport)
{
    static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(20), RetryDelay = TimeSpan.FromSeconds(3);

    readonly List<EvacuatedGuest> outcomes = [];
    readonly List<GuestReply> watched = [];
    readonly List<(string Node, DefinitionReply Guest)> registered = [];
    readonly long began = context.Clock.GetTimestamp();
    string source = "", target = "";
    bool isInMaintenance;

    /// <summary>The host that runs the command, if <c>nodes</c> are its own.</summary>
    string? here;

    /// <summary>Why a node of the source host did not respond; null if all did.</summary>
    string? silence;

    /// <summary>Receives each guest's outcome as soon as it is known.</summary>
    public Action<EvacuatedGuest> Report { get; init; } = _ => { };

    /// <summary>Whether a QEMU process runs on the machine that runs the command.</summary>
    public Func<bool> RunsQemu { get; init; } = QemuProcesses.AnyRuns;

    public async Task<EvacuationResult> RunAsync(string host, string to)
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
            Add(new(guest.Name, "left", "libvirt does not manage it. Use 'spm guest migrate'."));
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
        var listing = isUp ? Task.FromResult<string[]?>([]) : TryListAsync();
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
        return new(target, outcomes, await DescribeFailureAsync(isAlive))
        {
            WayBack = isInMaintenance ? $"'{source}' is in maintenance mode. {WayBackFor(source)}" : null,
        };
    }

    static string WayBackFor(string host) => $"To return it to service, run: spm host maintenance {Shell.Word(host)} off";

    static bool IsOfLibvirt(GuestReply guest) => LibvirtAddress.DomainOf(guest.Qmp) is not null;

    async Task ChooseHostsAsync(string host, string to)
    {
        await using var node = context.Connect(nodes[0], ReplyTimeout);
        var hosts = await node.HostsAsync();
        HostReply Find(string name) => hosts.Where(one => one.Name == name || $"{one.HostId}" == name).MaxBy(one => one.State == "live")
            ?? throw Refusal.NotFound($"the pool has no host '{name}'. 'spm host list' shows its hosts.");
        (source, target) = (Find(host).Name, Find(to).Name);
        if (source == target)
        {
            throw Refusal.Invalid($"'{target}' is the host to evacuate. Choose another --to.");
        }
        if (Find(to).Maintenance)
        {
            throw Refusal.Invalid($"'{target}' is in maintenance, so it receives no guests. {WayBackFor(target)}");
        }
        if (node.Address.StartsWith(LocalSocket.Scheme, StringComparison.Ordinal) || ThisHost.IsHere(node.Address))
        {
            here = (await node.StatusAsync()).Name;
        }
        // This fails if the target does not respond.
        await node.OnAsync(target);
    }

    /// <summary>Also collects the guests that the domain knows on the source host.</summary>
    async Task BeginMaintenanceAsync(string url)
    {
        await using var node = context.Connect(url, ReplyTimeout);
        if ((await node.HostsAsync()).All(one => one.Name != source) || LocalDomain.Is((await node.AskAsync(new GetDomainRequest())).Kind))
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

    HostLibvirt LibvirtOf(string host) => new(virsh!, host == here ? "qemu:///system" : $"qemu+{transport}://{host}/system");

    /// <summary>Only libvirt knows all of the host's guests, so it is asked first and last.</summary>
    async Task MigrateAllAsync()
    {
        if (virsh is null)
        {
            if (watched.Exists(IsOfLibvirt))
            {
                throw Refusal.Unavailable("virsh is not installed; install the package libvirt-clients.");
            }
            if (source != here)
            {
                context.Warn($"virsh is not installed, so libvirt guests without disks in the pool may still run on '{source}'.");
            }
            return;
        }
        var (from, to) = (LibvirtOf(source), LibvirtOf(target));
        string[] persistent;
        try
        {
            persistent = await from.ListAsync("--persistent");
        }
        catch (Refusal down) when (!ShowsGuests())
        {
            context.Warn($"libvirt does not respond, so guests without disks in the pool may still run on '{source}': {down.Message}");
            return;
        }
        var autostart = await from.ListAsync("--autostart");
        foreach (var guest in await from.ListAsync("--inactive", "--with-managed-save"))
        {
            context.Warn($"guest '{guest}' stays on '{source}' with its saved memory, which a start on another host makes unusable.");
        }
        foreach (var guest in await from.ListAsync())
        {
            await TryAsync(guest, "migrated", async () =>
            {
                if (registered.Find(one => one.Guest.Name == guest).Guest?.Hosts is { } allowed && !allowed.Contains(target))
                {
                    throw Refusal.Conflict($"{Advice.AllowHost(guest, allowed, target)}.");
                }
                await from.MigrateAsync(guest, to, movesDefinition: persistent.Contains(guest));
                if (autostart.Contains(guest))
                {
                    await CarryAutostartAsync(guest, to);
                }
            });
        }
        foreach (var guest in (await from.ListAsync()).Where(guest => !outcomes.Exists(one => one.Guest == guest && one.Error is not null)))
        {
            outcomes.RemoveAll(one => one.Guest == guest);
            Add(new(guest, "left", "it was started during the evacuation."));
        }
    }

    /// <summary>Guests outlive libvirtd, so its silence does not show that a host is idle.</summary>
    bool ShowsGuests() => watched.Exists(IsOfLibvirt) || (source == here && RunsQemu());

    async Task CarryAutostartAsync(string guest, HostLibvirt to)
    {
        try
        {
            await to.EnableAutostartAsync(guest);
        }
        catch (Refusal failed)
        {
            context.Warn($"guest '{guest}' has lost its autostart flag. Run {Advice.EnableAutostart(guest)} on '{target}': "
                + failed.Message);
        }
    }

    async Task StartRegisteredAsync()
    {
        foreach (var (url, guest) in registered)
        {
            // A start on another host would make saved memory unusable.
            var isOff = guest is { State: DefinitionReply.Stopped or DefinitionReply.Stopping } or { Down: DownCause.Saved };
            if (!isOff && !outcomes.Exists(done => done.Guest == guest.Name))
            {
                await TryAsync(guest.Name, "started", () => StartAsync(url, guest));
            }
        }
    }

    async Task StartAsync(string url, DefinitionReply guest)
    {
        await using var node = context.Connect(url);
        await node.OnAsync(target);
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
                return;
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
    void AddGuestsWithoutNode(string[]? running)
    {
        foreach (var guest in running ?? [])
        {
            Add(new(guest, "left", $"it runs on '{source}', whose node does not respond. Start that node."));
        }
    }

    /// <summary>libvirt is silent if its host is off, but also if the user cannot log in there. Fencing releases the disks.</summary>
    async Task FindActiveDisksAsync()
    {
        foreach (var disk in await ActiveDisksAsync())
        {
            Add(new(disk, "left", $"this disk is active on '{source}', so its guest may still run."));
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
    async Task<string[]?> TryListAsync()
    {
        try
        {
            return virsh is null ? null : await LibvirtOf(source).ListAsync().WaitAsync(ReplyTimeout, context.Clock, context.Stop);
        }
        catch (Exception down) when (down is Refusal or TimeoutException)
        {
            return null;
        }
    }

    async Task TryAsync(string guest, string result, Func<Task> move)
    {
        context.Stop.ThrowIfCancellationRequested();
        try
        {
            await move();
            Add(new(guest, result));
        }
        catch (Refusal failed)
        {
            Add(new(guest, "left", failed.Message));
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
            ? "Fix the causes"
            : $"If that host is powered off and is not fenced, run 'spm host confirm-dead {Shell.Word(source)}'";
        return Refusal.Conflict($"not moved from '{source}': {string.Join(", ", left)}. {advice}, and repeat the command.");
    }
}
