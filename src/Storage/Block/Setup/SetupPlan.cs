using OvirtSpm.Api.Client;
using OvirtSpm.Linux;
using OvirtSpm.Node.Setup;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Storage.Block.Setup;

/// <summary>What a person may choose; what he leaves out is found.</summary>
/// <param name="Lun">Null only for the first host.</param>
/// <param name="Address">At which other hosts find this one, with a port or without.</param>
/// <param name="Config">Where the settings go.</param>
sealed record SetupChoice(string? Lun, int? SectorSize, string? Name, string? Address, string? Watchdog, string Config,
    int IoTimeoutSeconds = 10, int WatchdogTimeoutSeconds = 60, bool IsQuickTakeover = false);

/// <summary>Everything that makes this machine a host of a pool, first as words, then as deeds.</summary>
/// <param name="Lun">As this host opens it.</param>
/// <param name="Domain">Null: it is made.</param>
/// <param name="Lvm">Null where no lvm2 could open the LUN.</param>
sealed record SetupPlan(SetupChoice Choice, string Lun, string Pool, Guid? Domain, HostSettings Settings, string Watchdog, HostPlan? Lvm, bool HasUnit)
{
    public IReadOnlyList<string[]> Rows =>
    [
        ["pool", Pool], ["name", Settings.Name ?? Environment.MachineName],
        ["address", $"{Settings.Listen}; other hosts reach this one there"], ["watchdog", Watchdog],
        .. Choice.IsQuickTakeover ? (string[][])[["takeover", "quick: a silent SPM is deposed within seconds"]] : [],
        .. Lvm is HostPlan.Change change ? (string[][])[["lvm2",
            $"{change.Added.Count} lines in /etc/lvm/lvmlocal.conf hide the LUN from this host's lvm2"]] : [],
        ["settings", Choice.Config],
        ["service", HasUnit ? "spm-node starts now and at every boot" : $"none for these settings: start the node with '{Start}'"],
    ];

    /// <summary>The command that starts a node with these settings.</summary>
    public string Start => $"spm node{(Choice.Config == HostSettings.DefaultFile ? "" : $" --config {Choice.Config}")}";

    /// <summary>For the first host: the LUN is empty, or nothing is done.</summary>
    public static async Task<SetupPlan> FirstAsync(SetupChoice choice)
    {
        HostSettings.RefuseSecond(choice.Config);
        var lun = choice.Lun is { } given ? await LunCandidates.LookAsync(given, choice.SectorSize) : await new LunCandidates().ChooseAsync();
        if (lun.Holds is { } there)
        {
            throw Refusal.Conflict($"{lun.Path} is not empty: {there}. Nothing was done. If it is the LUN of a pool, 'spm join --lun "
                + $"{lun.Path}' adds this host to it. To overwrite its content, run 'spm domain create --wipe' and then 'spm join'.");
        }
        return await OfAsync(choice, lun.Path, [lun.Path], $"new, on {lun.Path}, {SizeText.Format(lun.SizeBytes)}",
            null, () => Task.FromResult(OwnAddress.Choose()));
    }

    /// <summary>For every other host: what it has to know stands on the LUN.</summary>
    public static async Task<SetupPlan> NextAsync(SetupChoice choice)
    {
        HostSettings.RefuseSecond(choice.Config);
        using var lun = LunAccess.OpenLun(choice.Lun!, readOnly: true, choice.SectorSize);
        var domain = await PoolDomain.OpenAsync(lun);
        var hosts = await LivingAsync(domain);
        var name = choice.Name ?? Environment.MachineName;
        var machine = MachineId.ReadOrRandom();
        // A cloned machine has the id of its original, and another address.
        if (hosts.FirstOrDefault(host => host.Name == name && (host.MachineId != machine || !IsHere(host.Url))) is { } namesake)
        {
            throw Refusal.Conflict(
                $"another host of this pool, at {namesake.Url}, is already named '{name}'. Choose another name with --name.");
        }
        var description = domain.Group.Name;
        var known = hosts.Count == 0 ? "no host is currently running"
            : $"with {string.Join(", ", hosts.Take(5).Select(host => host.Name))}"
                + (hosts.Count > 5 ? $" and {hosts.Count - 5} others" : "");
        return await OfAsync(choice, choice.Lun!, [.. lun.DevicePaths], $"domain {description} on {choice.Lun}, {known}", domain.Uuid, () => AddressAsync(hosts));
    }

    /// <summary>Each step is done or was done: after a failure the command can be repeated.</summary>
    public async Task DoAsync(Action<string> tell)
    {
        if (Domain is null)
        {
            using var lun = LunAccess.OpenLun(Lun, readOnly: false, Choice.SectorSize);
            var options = new DomainOptions(Guid.NewGuid(), "", Choice.IoTimeoutSeconds, Choice.WatchdogTimeoutSeconds);
            var made = await LunAccess.Creator(lun).CreateAsync(options with { IsQuickTakeover = Choice.IsQuickTakeover });
            tell($"created domain {made.Uuid}");
        }
        if (Lvm is HostPlan.Change change)
        {
            new LvmFolder("/").Write(change.Local, keep: true);
            tell("configured lvm2 to ignore the LUN");
        }
        Settings.Write(Choice.Config);
        tell($"wrote {Choice.Config}");
        if (HasUnit)
        {
            tell("starting the node; it joins the pool within half a minute");
            NodeUnit.Start();
        }
    }

    static async Task<SetupPlan> OfAsync(SetupChoice choice, string lun, string[] devices, string pool, Guid? domain, Func<Task<System.Net.IPAddress>> address)
    {
        if (HostRecord.NameProblem(choice.Name ?? Environment.MachineName) is { } problem)
        {
            throw Refusal.Invalid($"{problem}. Choose another --name.");
        }
        var (watchdog, words) = choice.Watchdog is { } chosen ? (chosen, chosen) : HostWatchdog.Find();
        var settings = new HostSettings(LunAccess.StableNameOf(lun), choice.Name, Listen(choice.Address ?? $"{await address()}"), watchdog);
        return new SetupPlan(choice, lun, pool, domain, settings, words, await LvmAsync(devices, choice.SectorSize), choice.Config == HostSettings.DefaultFile && NodeUnit.IsThere);
    }

    static bool IsHere(string url) => Uri.TryCreate(url, UriKind.Absolute, out var there)
        && System.Net.IPAddress.TryParse(there.Host.Trim('[', ']'), out var address) && OwnAddress.IsOwn(address);

    /// <exception cref="Refusal">It is no address of this host.</exception>
    static string Listen(string address)
    {
        var hasPort = System.Net.IPEndPoint.TryParse(address, out var endpoint) && endpoint.Port > 0 && !System.Net.IPAddress.TryParse(address, out _);
        return endpoint is not null && OwnAddress.IsOwn(endpoint.Address) ? $"{(hasPort ? endpoint : new System.Net.IPEndPoint(endpoint.Address, NodeAddress.UsualPort))}"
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

    /// <summary>By their records; one that was killed counts until somebody has proven that it is dead.</summary>
    static async Task<IReadOnlyList<HostRecord>> LivingAsync(PoolDomain domain)
    {
        var records = await new HostRecordStore(domain).ReadAllAsync();
        return [.. (await HostWatch.HeldAsync(domain)).Where(holder => holder.IsBelieved)
            .Select(holder =>
                records[holder.HostId - 1].Reading(holder.Lease!.OwnerGeneration) is HostRecordReading.Usable usable ? usable.Record : null)
            .OfType<HostRecord>().Where(record => record.Host < OfflineHostIds.First)];
    }

    /// <summary>What lvm2 sees of a file it cannot activate.</summary>
    static async Task<HostPlan?> LvmAsync(string[] luns, int? sectorSize) =>
        luns.Select(LunAccess.PathOf).Where(DeviceOpening.IsBlockDevice).ToArray() is { Length: > 0 } devices ? await LvmLuns.PlanAsync(devices, sectorSize) : null;
}
