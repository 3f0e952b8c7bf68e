using System.Net;
using System.Net.NetworkInformation;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Linux;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Setup;

/// <summary>The options of <c>spm domain attach</c>.</summary>
sealed record AttachChoice(
    string Name, string? Location, int? SectorSize, string[] Devices, bool Creates, string? Kind, string? Config, int? Port,
    string? Watchdog);

/// <summary>Plans and performs the steps that add a domain to this host. All checks precede the first change.</summary>
/// <param name="options">The new node's settings.</param>
/// <param name="wanted">The domain to create, or null if it exists.</param>
sealed class AttachPlan(
    AttachChoice choice, HostDomains host, IStorageKind kind, HostPreparation preparation, NodeOptions options, NewDomain? wanted,
    WatchdogSharing watchdog)
{
    static TimeSpan StorageTimeout => TimeSpan.FromSeconds(Math.Max(30, DomainQuery.Timeout.TotalSeconds));

    readonly HostServices services = new();

    /// <summary>The disks and guests that an attached domain has too, because they were restored while this one was detached.</summary>
    public IReadOnlyList<VolumeReply> Doubles { get; private init; } = [];

    public string File => HostDomains.FileOf(choice.Name);

    /// <summary>The command for the other hosts; null for local storage.</summary>
    public string? Next => LocalDomain.Is(kind.Name) ? null
        : $"spm domain attach {Shell.Word(choice.Name)} --domain {Shell.Word(options.Lun)}"
            + (choice.Port is { } port ? $" --port {port}" : "");

    public IReadOnlyList<string[]> Rows =>
    [
        ["domain", $"{choice.Name}: {kind.Name}, {options.Uuid ?? "new"}, on {options.Lun}"],
        ["address", options.Listen + (options.Listen == host.Home.Options.Listen ? ", through this host's gateway" : "")
            + (options.MessagesPort is > 0 and var port ? $"; messages between hosts on port {port}" : "")],
        ["watchdog", watchdog.Words], .. SetupPlan.RowsOf(wanted), .. preparation.Plan, ["settings", File],
        .. Restarted.Select(domain => new[] { "restart", $"the node of '{domain.Name}'; its guests keep running" }),
    ];

    /// <summary>The nodes that must restart, to hand their port to the gateway or their watchdog device to wdmd.</summary>
    List<HostDomain> Restarted => [.. new[] { host.HasGateway ? null : host.Home, watchdog.Owner }.OfType<HostDomain>().Distinct()];

    public static async Task<AttachPlan> CreateAsync(AttachChoice choice)
    {
        var host = HostDomains.Read();
        Check(choice, host);
        var options = NodeSettings.ReadFile(choice.Config is { } own ? Path.GetFullPath(own) : host.Home.File);
        var address = choice.Location is { } given ? new DomainAddress(given, choice.SectorSize, choice.Devices) : options.Domain();
        var answers = await DomainQuery.AskAsync(host.All, (domain, _) => AskAsync(domain, new GetDomainRequest()), StorageTimeout);
        var attached = answers.Select(answer => (answer.Domain, Reply: answer.Value)).ToList();
        var home = answers[0].Value
            ?? throw Refusal.Unavailable($"domain '{host.Home.Name}' cannot be read: {answers[0].Failure?.Message}");
        var found = choice.Creates ? null : await ReadAsync(address, new GetDomainRequest());
        RefuseDuplicate(found, attached);
        SetupPlan.RefuseExisting(choice.Creates ? address.Given : null, "Omit --create to attach it");
        var kind = StorageKinds.Named(found?.Kind ?? choice.Kind, address.Given);
        var preparation = await kind.PrepareHostAsync(address.Given, address.SectorSize, choice.Creates);
        var wanted = NewDomain.ForSite(
            kind, home.IoTimeoutSeconds > 0 && !IsOnNfs(home) ? home.IoTimeoutSeconds : 10,
            home.Kind == "block" && kind.Name == "block" ? home.WatchdogTimeoutSeconds : null) with { IsFurther = true };
        wanted = wanted.WithLease(preparation.LeaseSeconds);
        var watchdog = choice.Config is not null && choice.Watchdog is null ? new(options.Watchdog, options.Watchdog)
            : !preparation.NeedsWatchdog ? new("none", "not needed")
            : WatchdogSharing.Plan(choice.Watchdog, found?.IoTimeoutSeconds ?? wanted.IoTimeoutSeconds,
                found?.WatchdogTimeoutSeconds ?? wanted.WatchdogTimeoutSeconds, attached);
        (options.Lun, options.Uuid, options.Watchdog) = (preparation.Location, found?.Domain, watchdog.Setting);
        if (choice.Config is null)
        {
            // R64: the home domain's promise is about the paths to its own LUN.
            options.SeparateNetworks = preparation.HasSeparateNetworks;
        }
        Derive(options, choice, host, LocalDomain.Is(kind.Name));
        return new(choice, host, kind, preparation, NodeSettings.Checked(options), choice.Creates ? wanted : null, watchdog)
        {
            Doubles = found is null ? [] : await FindDoublesAsync(address, host),
        };
    }

    /// <returns>The steps that are left for the user.</returns>
    public async Task<IReadOnlyList<string>> RunAsync()
    {
        if (wanted is not null)
        {
            options.Uuid = (await kind.CreateAsync(new DomainAddress(options.Lun!, choice.SectorSize, choice.Devices), wanted)).Domain;
            await Console.Error.WriteLineAsync($"spm: created domain {options.Uuid}");
        }
        preparation.Apply();
        var (added, restarted) = (new HostDomain(choice.Name, File, options), Restarted);
        services.Run(HostServices.Gateway, ["enable"]);
        try
        {
            restarted.ForEach(services.Stop);
            watchdog.Apply(services);
            Write(added);
            // A node removes the marks that no attached domain explains.
            foreach (var twice in Doubles)
            {
                CommandContext.Doubles.Add(IdOf(twice));
            }
        }
        finally
        {
            restarted.ForEach(services.Resume);
        }
        services.Run(HostServices.Gateway, ["start"], host.HasGateway ? null : "Start: spm gateway");
        services.Start(added);
        restarted.ForEach(domain => services.Run(domain.Unit, ["start"]));
        return services.Steps;
    }

    /// <summary>The I/O timeout of such a domain suits only its own server.</summary>
    static bool IsOnNfs(DomainReply domain) => domain.Kind == "file" && ShareMount.Of(domain.Lun).IsNfs;

    static void Check(AttachChoice choice, HostDomains host)
    {
        var problem = !HostDomains.IsName(choice.Name) || choice.Name is "node" or DomainSet.First
            ? $"'{choice.Name}' cannot name a domain: use up to 32 letters, digits, '-' and '_'; 'main' and 'node' are reserved."
            : choice.Location is null == choice.Config is null ? "specify either the domain's location with --domain, or --config."
            : choice is { Config: not null } and ({ Creates: true } or { Port: not null }) ? "--config excludes --create and --port."
            : choice.Port is < 1 or > 65535 ? $"{choice.Port} is not a port: use 1 to 65535."
            : host.Home.Problem;
        if (problem is not null)
        {
            throw Refusal.Invalid(problem);
        }
        if (host.Find(choice.Name) is { } same)
        {
            throw Refusal.Conflict($"'{choice.Name}' is already attached, at {same.Options.Lun}. Choose another name.");
        }
        if (host.Home.Options.InsecureListen || IPEndPoint.Parse(host.Home.Options.Listen).Port == 0)
        {
            throw Refusal.Conflict($"several domains need a fixed port and authentication: set \"listen\", and remove "
                + $"\"insecureListen\", in {host.Home.File}.");
        }
    }

    static async Task<List<VolumeReply>> FindDoublesAsync(DomainAddress address, HostDomains host)
    {
        static IEnumerable<VolumeReply> UniqueIn(IEnumerable<VolumeReply> volumes) =>
            volumes.Where(volume => volume.State == "ready" && volume.Part is VolumePart.Top or VolumePart.GuestRecord
                && Guid.TryParse(volume.Image, out _));

        var returning = await ReadAsync(address, new ListVolumesRequest());
        var answers = await DomainQuery.AskAsync(
            host.All, (domain, _) => AskAsync(domain, new ListVolumesRequest()), StorageTimeout,
            (domain, _) => AskAsync(domain, new ShowLeasesRequest()));
        foreach (var silent in answers.Where(answer => answer.Failure is not null))
        {
            CommandContext.Note($"warning: it is unknown whether domain '{silent.Domain.Name}' has disks or guests of the new one, too: "
                + silent.Failure!.Message);
        }
        var ids = UniqueIn(answers.SelectMany(answer => answer.Value ?? [])).Select(IdOf);
        return [.. UniqueIn(returning).IntersectBy(ids, IdOf)];
    }

    static Guid IdOf(VolumeReply volume) => volume.Guest ?? Guid.Parse(volume.DiskId);

    static async Task<TReply> AskAsync<TReply>(HostDomain domain, IPoolRequest<TReply> request)
    {
        await using var node = new NodeClient(domain.Url);
        return await (domain.IsRunning || domain.Problem is not null
            ? node.AskAsync(request) : ReadAsync(domain.Options.Domain(), request));
    }

    static async Task<TReply> ReadAsync<TReply>(DomainAddress address, IPoolRequest<TReply> request)
    {
        var reading = Task.Run(async () =>
        {
            await using var pool = StorageKinds.Find(address).OpenReader();
            return await pool.AskAsync(request);
        });
        return await Task.WhenAny(reading, Task.Delay(StorageTimeout)) == reading ? await reading : throw Refusal.Unavailable(
            $"{address.Given} did not respond within {StorageTimeout.TotalSeconds:0} s. Check the storage. Nothing was changed.");
    }

    static void RefuseDuplicate(DomainReply? found, List<(HostDomain Domain, DomainReply? Reply)> attached)
    {
        if (found is not null && attached.Find(one => (one.Domain.Options.Uuid ?? one.Reply?.Domain) == found.Domain) is ({ } twin, var at))
        {
            throw Refusal.Conflict(at?.Lun == found.Lun ? $"{found.Lun} is already attached as '{twin.Name}'. Use --domain {twin.Name}."
                : $"{found.Lun} has the UUID of '{twin.Name}' ({twin.Options.Lun}), so it is another path to that domain, or a storage "
                + "snapshot of it. A host cannot serve both. To recover a disk from a snapshot, use 'spm volume export --domain'.");
        }
    }

    /// <summary>A new node inherits the settings of the home domain's node, except for the per-domain ones.</summary>
    static void Derive(NodeOptions options, AttachChoice choice, HostDomains host, bool isLocal)
    {
        if (choice.Config is not null)
        {
            // spm-local@.service passes the state directory as an option.
            options.State = isLocal && options.State == NodeOptions.DefaultState
                ? HostDomain.LocalStateOf(Path.GetFileNameWithoutExtension(choice.Config)) : options.State;
            if (host.All.Any(one => one.Options.State == options.State) || new HostDomain(choice.Name, "", options).IsRunning)
            {
                throw Refusal.Conflict($"{options.State} is in use. Stop and disable the node of {choice.Config}, and make sure that "
                    + "the file names its \"state\".");
            }
            return;
        }
        var (listen, state) = (IPEndPoint.Parse(options.Listen), options.State);
        var states = host.Home.Name == DomainSet.First ? Path.Combine(state, "domains") : Path.GetDirectoryName(state)!;
        options.State = isLocal && states == SocketPlace.AttachedStates
            ? HostDomain.LocalStateOf(choice.Name) : Path.Combine(states, choice.Name);
        (options.HostId, options.RunDirectory, options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds) = (0, null, null, null);
        (options.SectorSize, options.Devices) = (choice.SectorSize, isLocal ? [] : [.. choice.Devices.Select(DomainAddress.FullName)]);
        var used = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(one => one.Port)
            .Concat(host.All.Select(one => one.Options.MessagesPort ?? 0)).ToHashSet();
        options.MessagesPort = isLocal || IPAddress.IsLoopback(listen.Address) ? null
            : Enumerable.Range(listen.Port + 1001, 999).FirstOrDefault(port => port <= ushort.MaxValue && !used.Contains(port));
        if (choice.Port is { } own)
        {
            options.Listen = !used.Contains(own) && own != listen.Port ? $"{new IPEndPoint(listen.Address, own)}"
                : throw Refusal.Conflict($"port {own} is in use. Choose another --port.");
            options.AdvertiseUrl = options.AdvertiseUrl is { } url ? $"{new UriBuilder(url) { Port = own }}".TrimEnd('/') : null;
        }
    }

    void Write(HostDomain added)
    {
        static JsonObject Keys(NodeOptions options) => JsonSerializer.SerializeToNode(options, WireJson.Options)!.AsObject();
        var defaults = Keys(new NodeOptions { Name = Environment.MachineName });
        var settings = Keys(options).Where(key => !JsonNode.DeepEquals(key.Value, defaults[key.Key])).ToDictionary();
        var text = JsonSerializer.Serialize(settings, new JsonSerializerOptions(WireJson.Options) { WriteIndented = true }) + "\n";
        Directory.CreateDirectory(HostDomains.Attached);
        if (HostDomains.UnitFileOf(added) is { } link && new FileInfo(link) is var former && former.LinkTarget != File)
        {
            if (former.Exists)
            {
                former.MoveTo($"{link}.old", overwrite: true);
            }
            System.IO.File.CreateSymbolicLink(link, File);
        }
        FileReplacement.Write(File, Encoding.UTF8.GetBytes(text), FileReplacement.Readable, replace: false);
    }
}
