using System.Text;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Leases;
using OvirtSpm.Linux;
using OvirtSpm.Node.Setup;
using OvirtSpm.SpmNode.Composition;

namespace OvirtSpm.SpmNode.Setup;

/// <summary>The options of <c>spm init</c> and <c>spm join</c>. Omitted values are detected.</summary>
/// <param name="Lun">The pool's LUN or directory; null to let <c>spm init</c> find the only empty LUN.</param>
/// <param name="Address">The address at which other hosts reach this one, with an optional port.</param>
/// <param name="Config">The path of the settings file to write.</param>
/// <param name="Takeover">The takeover mode of a new pool; null for quick on a LUN, and proven in a directory.</param>
sealed record SetupChoice(string? Lun, int? SectorSize, string? Name, string? Address, string? Watchdog, string Config,
    int? IoTimeoutSeconds = null, int? WatchdogTimeoutSeconds = null, string? Takeover = null);

/// <summary>The steps that add this machine to a pool. They can be shown before they are performed.</summary>
/// <param name="Host">Null if the host has its settings already.</param>
/// <param name="Wanted">The domain to create, or null if it exists.</param>
/// <param name="Basics">The settings without <paramref name="Restarts"/>.</param>
sealed record SetupPlan(
    SetupChoice Choice, HostPreparation? Host, Guid Domain, NewDomain? Wanted, HostSettings Basics, string Watchdog, RestartChoice Restarts)
{
    public HostSettings Settings => Basics with { RestartGuests = Restarts.IsOn ? true : null };

    /// <summary>Describes the pool.</summary>
    public string Pool { get; init; } = "";

    /// <summary>The node's options, which determine the paths of its disks.</summary>
    public NodeOptions Node { get; init; } = new();

    public LibvirtStep Libvirt { get; } = new(Choice.Config);

    public bool HasUnit { get; } = Choice.Config == HostSettings.DefaultFile && NodeUnit.IsThere;

    public IReadOnlyList<string[]> Rows =>
    [
        ["pool", Pool], ["name", Settings.Name ?? Environment.MachineName],
        ["address", $"{Settings.Listen}; other hosts reach this one there"], ["watchdog", Watchdog],
        .. RowsOf(Wanted), .. Host?.Plan ?? [], ["restarts", Restarts.Words], .. Libvirt.Rows,
        ["settings", Host is null ? $"{Choice.Config} exists, and stays as it is" : Choice.Config],
        ["service", HasUnit ? "spm-node starts now and at every boot" : $"none for these settings: start the node with '{Start}'"],
    ];

    /// <summary>The command that starts a node with these settings.</summary>
    public string Start => $"spm node{(Choice.Config == HostSettings.DefaultFile ? "" : $" --config {Shell.Word(Choice.Config)}")}";

    /// <summary>The settings that only a new domain on a LUN or on NFS has.</summary>
    public static string[][] RowsOf(NewDomain? wanted)
    {
        if (wanted?.LeaseSeconds is { } lease)
        {
            return [["I/O timeout", $"{wanted.IoTimeoutSeconds} s, to suit the NFS server's lease time of {lease} s"]];
        }
        if (wanted is not { IsGuarded: true })
        {
            return [];
        }
        var takeover = wanted.IsQuickTakeover
            ? "quick: a silent SPM is deposed within seconds ('spm domain set --takeover proven' waits until it is proven dead)"
            : "proven: a failed SPM is replaced once it is proven dead, and no disk grows meanwhile";
        return [["takeover", takeover], ["guard", "on: stock lvm2 refuses to change the volume group"]];
    }

    /// <summary>Plans a new pool. Fails unless the LUN is empty or the directory has no domain.</summary>
    public static async Task<SetupPlan> FirstAsync(SetupChoice choice)
    {
        if (File.Exists(choice.Config))
        {
            return await RepeatedSetup.PlanAsync(choice);
        }
        if (await FindInterruptedAsync(choice) is { } resumed)
        {
            return resumed;
        }
        var kind = StorageKinds.Named(null, choice.Lun);
        var wanted = NewDomain.ForSite(kind, choice.IoTimeoutSeconds ?? 10, choice.WatchdogTimeoutSeconds, choice.Takeover);
        if (choice.IoTimeoutSeconds is not null)
        {
            wanted = wanted with { Typed = new HashSet<string>([.. wanted.Typed, "--io-timeout"]) };
        }
        if (choice.Takeover == "quick" && !wanted.IsQuickTakeover)
        {
            throw Refusal.Unsupported("quick takeover is available only for a domain on a LUN. Omit --takeover.");
        }
        RefuseExisting(choice.Lun, $"'spm join --domain {Shell.Word(choice.Lun)}' adds this host to it");
        var host = await kind.PrepareHostAsync(choice.Lun, choice.SectorSize, isNew: true);
        wanted = wanted.WithLease(host.LeaseSeconds);
        // The creation reports timeouts that are out of range.
        var timing = new LeaseTiming(
            TimeSpan.FromSeconds(Math.Max(1, wanted.IoTimeoutSeconds)), TimeSpan.FromSeconds(Math.Max(0, wanted.WatchdogTimeoutSeconds)));
        var (settings, watchdog) = await SettingsAsync(choice, host, timing, hosts: []);
        return new(choice, host, wanted.Uuid, wanted, settings, watchdog, RestartChoice.ForNewPool()) { Pool = $"new, on {host.Location}" };
    }

    /// <summary>Refuses a directory that already holds a domain, because with two its path would not identify either.</summary>
    public static void RefuseExisting(string? directory, string advice)
    {
        if (Directory.Exists(directory) && NodeHost.WhyMissing(() => StorageKinds.Find(directory)) is null)
        {
            throw Refusal.Conflict($"{directory} already holds a domain. Nothing was done. {advice}.");
        }
    }

    /// <summary>Plans joining an existing pool, whose details are read from the storage.</summary>
    public static async Task<SetupPlan> NextAsync(SetupChoice choice)
    {
        if (File.Exists(choice.Config))
        {
            return await RepeatedSetup.PlanAsync(choice);
        }
        using var domain = await StorageKinds.Shared(choice.Lun!, choice.SectorSize).OpenControlAreaAsync(readOnly: true);
        var hosts = await JoinedNodesAsync(domain);
        await RecognizeAsync(domain, choice);
        var known = hosts.Count == 0 ? "no host is currently running"
            : $"with {string.Join(", ", hosts.Take(5).Select(host => host.Name))}"
                + (hosts.Count > 5 ? $" and {hosts.Count - 5} others" : "");
        var prepared = await StorageKinds.Named(null, choice.Lun).PrepareHostAsync(choice.Lun, choice.SectorSize, isNew: false);
        var (settings, watchdog) = await SettingsAsync(choice, prepared, domain.Timing, hosts);
        return new(choice, prepared, domain.Uuid, Wanted: null, settings, watchdog, await RestartChoice.OfMembersAsync(domain, hosts))
        {
            Pool = $"domain {domain.Uuid} on {choice.Lun}, {known}",
        };
    }

    /// <summary>Performs the steps that are left: the domain, the host's preparation and settings, libvirt, and the service.</summary>
    /// <returns>False if none was left.</returns>
    public async Task<bool> DoAsync(Action<string> report)
    {
        if (Host is not null)
        {
            await ConfigureAsync(Host, report);
        }
        if (File.Exists(NoteOf(Choice)))
        {
            File.Delete(NoteOf(Choice));
        }
        var changed = await Libvirt.RunAsync(Node, Domain, report) || Host is not null;
        if (HasUnit)
        {
            if (!NodeUnit.IsStarted)
            {
                changed = true;
                report("starting the node; it joins the pool within half a minute");
            }
            NodeUnit.Start();
        }
        return changed;
    }

    /// <summary>The file with the UUID and location of the domain that <c>spm init</c> creates. It exists until the settings do.</summary>
    static string NoteOf(SetupChoice choice) => $"{choice.Config}.init";

    /// <returns>The remaining steps if an earlier <c>spm init</c> on this host has created the domain; otherwise null.</returns>
    static async Task<SetupPlan?> FindInterruptedAsync(SetupChoice choice)
    {
        if (!File.Exists(NoteOf(choice)) || await File.ReadAllLinesAsync(NoteOf(choice)) is not [var uuid, var location])
        {
            return null;
        }
        choice = choice with { Lun = choice.Lun ?? location };
        DomainReply domain;
        try
        {
            await using var reader = StorageKinds.Find(choice.Lun, choice.SectorSize).OpenReader();
            domain = await reader.AskAsync(new GetDomainRequest());
        }
        catch (Refusal)
        {
            // The domain was not created. The plan for a new one reports what is wrong with the storage.
            return null;
        }
        if (domain.Domain != uuid)
        {
            return null;
        }
        RepeatedSetup.RequireSameDomain(choice, domain);
        var plan = await NextAsync(choice);
        // A clone of the storage has the same UUID.
        return plan.Settings.Lun == location ? plan with { Restarts = RestartChoice.ForNewPool() } : plan;
    }

    async Task ConfigureAsync(HostPreparation host, Action<string> report)
    {
        if (Wanted is not null)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Choice.Config)!);
            var note = Encoding.UTF8.GetBytes($"{Domain}\n{host.Location}\n");
            FileReplacement.Write(NoteOf(Choice), note, FileReplacement.Readable, replace: true);
            await StorageKinds.Named(null, host.Location).CreateAsync(new DomainAddress(host.Location, Choice.SectorSize), Wanted);
            report($"created domain {Domain}");
        }
        try
        {
            host.Apply();
            Settings.Write(Choice.Config);
        }
        catch (Exception failed) when (Wanted is not null && failed is Refusal or IOException or UnauthorizedAccessException)
        {
            throw new Refusal((failed as Refusal)?.Code ?? RefusalCode.Unavailable,
                $"{failed.Message} The domain has been created. Correct the cause, and repeat the command.");
        }
        report($"wrote {Choice.Config}");
    }

    /// <param name="hosts">The members, whose network determines this host's address.</param>
    static async Task<(HostSettings Settings, string Watchdog)> SettingsAsync(
        SetupChoice choice, HostPreparation host, LeaseTiming timing, IReadOnlyList<HostRecord> hosts)
    {
        if (HostRecord.NameProblem(choice.Name ?? Environment.MachineName) is { } problem)
        {
            throw Refusal.Invalid($"{problem}. Choose another --name.");
        }
        var (watchdog, words) = ChooseWatchdog(choice.Watchdog, host, timing);
        var settings = new HostSettings(host.Location, choice.Name, Listen(choice.Address ?? $"{await AddressAsync(hosts)}"), watchdog)
        {
            SeparateNetworks = host.HasSeparateNetworks ? true : null,
        };
        return (settings, words);
    }

    static (string Setting, string Words) ChooseWatchdog(string? chosen, HostPreparation host, LeaseTiming timing)
    {
        if (chosen is null)
        {
            return host.NeedsWatchdog ? HostWatchdog.Find(timing) : ("none", "not needed for a directory");
        }
        // A script may load the driver afterwards, so this is no refusal.
        var problem = chosen == "none" ? null : HostWatchdog.Problem(chosen, timing);
        return (chosen, problem is null ? chosen : $"{chosen}, with which the node will not start: {problem}");
    }

    /// <summary>R30: refuses what the node would refuse, before anything is set up.</summary>
    static async Task RecognizeAsync(IControlArea domain, SetupChoice choice)
    {
        var name = choice.Name ?? Environment.MachineName;
        var machine = MachineId.ReadOrRandom(NodeOptions.DefaultState);
        var self = new HostIdentity(0, name, NodeOptions.DefaultState, machine, BootId.Read(), "", "");
        var claim = new IdentityFiles(self, domain.Uuid).ReadClaim();
        var traces = await HostTrace.ReadAsync(domain, claim);
        // Without --address, detecting the address needs a running host, so assume that a recorded one is kept if it is this machine's.
        var url = choice.Address is { } address
            ? $"http://{Listen(address)}"
            : traces.Select(trace => trace.Record?.Url).OfType<string>().FirstOrDefault(OwnAddress.LeadsHere);
        IReadOnlyList<string> warnings;
        try
        {
            warnings = new HostRecognition(claim with { Self = self with { Url = url ?? "" } }).Decide(traces).Warnings;
        }
        catch (Refusal objection) when (objection.Reason == HostRecognition.NeedsHostId)
        {
            // A node of this machine has another state directory. That needs an option which only 'spm node' has.
            warnings = [objection.Message];
        }
        foreach (var warning in warnings)
        {
            Console.Error.WriteLine($"spm: warning: {PlainText.Line(warning)}");
        }
    }

    /// <exception cref="Refusal">The address does not belong to this host.</exception>
    public static string Listen(string address)
    {
        var hasPort = System.Net.IPEndPoint.TryParse(address, out var endpoint) && endpoint.Port > 0;
        return endpoint is not null && OwnAddress.IsOwn(endpoint.Address)
            ? $"{(hasPort ? endpoint : new System.Net.IPEndPoint(endpoint.Address, NodeAddress.DefaultPort))}"
            : throw Refusal.Invalid($"'{address}' is not an address of this host, which has {string.Join(", ", ThisHost.Addresses())}. "
                + "Specify one of these, with or without a port (192.0.2.1:7400).");
    }

    static async Task<System.Net.IPAddress> AddressAsync(IReadOnlyList<HostRecord> hosts)
    {
        Refusal? silent = null;
        foreach (var host in hosts.Where(host => host.Url.Length > 0))
        {
            try
            {
                return await OwnAddress.TowardsAsync($"'{host.Name}'", host.Url);
            }
            catch (Refusal refusal)
            {
                silent ??= refusal;
            }
        }
        return silent is null ? OwnAddress.Choose() : throw silent;
    }

    /// <summary>Returns the records of the nodes that hold a host id. This includes killed nodes, whose host ids are still held.</summary>
    public static async Task<IReadOnlyList<HostRecord>> JoinedNodesAsync(IControlArea domain)
    {
        var records = await new HostRecordStore(domain).ReadAllAsync();
        return [.. (await HostWatch.HeldAsync(domain)).Where(holder => holder.IsReadable)
            .Select(holder =>
                records[holder.HostId - 1].Reading(holder.Lease!.OwnerGeneration) is HostRecordReading.Usable usable ? usable.Record : null)
            .OfType<HostRecord>().Where(record => record.Host < OfflineHostIds.First)];
    }
}
