using System.Collections.Concurrent;

namespace OvirtSpm.Walk.Hosts;

/// <summary>The hosts and domains in the current directory, and the disks that they should have.</summary>
sealed class Pool(string program, Layout layout)
{
    public const string Main = "main", Spare = "spare", ExtraLun = "extra";

    public static readonly string[] Luns = [Main, Spare, ExtraLun];

    readonly ConcurrentDictionary<string, Disk> disks = [];

    public string Program => program;

    public Layout Layout => layout;

    public string[] Domains { get; } = layout.HasSpare ? [Main, Spare] : [Main];

    public TimeSpan IoTimeout => IoTimeoutOf(layout);

    /// <summary>Far more than anything takes that does not hang.</summary>
    public TimeSpan HangLimit => Hang.Limit * SlowdownOf(layout);

    public Clients Clients { get; } = new(program, IoTimeoutOf(layout));

    public List<Host> Hosts { get; private set; } = [];

    public List<Disk> Disks => [.. disks.Values.OrderBy(disk => disk.Id)];

    public List<Guest> Guests => [.. Disks.Select(disk => disk.Guest).OfType<Guest>()];

    /// <summary>Null without libvirt, and for a release that restarts no guests.</summary>
    public Resident? Resident { get; private set; }

    public IEnumerable<Service> Nodes => Hosts.SelectMany(host => host.Nodes.Values);

    /// <summary>The SPM of each domain at the last check.</summary>
    public ConcurrentDictionary<string, Host> Spms { get; } = [];

    /// <summary>Whether the current step's failure is pending or active.</summary>
    public bool IsFailing { get; set; }

    /// <summary>The host that this failure affects.</summary>
    public Host? Victim { get; set; }

    /// <summary>The hosts of the guests that the current step works on, which failures prefer.</summary>
    public List<Host> Involved { get; set; } = [];

    public List<Host> Healthy => Hosts.FindAll(host => host.IsOn && host != Victim) is [_, ..] found ? found : Hosts;

    public bool HasExtraLun { get; set; }

    public bool IsGuarded { get; set; }

    public static string Other(string domain) => domain == Main ? Spare : Main;

    public static string Uuid(string domain) => $"{(domain == Main ? "aaaaaaaa" : "bbbbbbbb")}-0000-4000-8000-000000000000";

    public bool IsBlock(string domain) => domain != Spare || layout.SpareKind == "block";

    /// <summary>The path of a domain or a LUN on every host.</summary>
    public string Location(string name) => Path.GetFullPath(IsBlock(name) ? $"dev/{name}" : "share");

    public void Add(Disk disk) => disks[disk.Id] = disk;

    public void Remove(Disk disk) => disks.TryRemove(disk.Id, out _);

    /// <summary>Queries the first node that responds.</summary>
    public JsonNode Get(string domain, string route)
    {
        (JsonNode? reply, Retry? failed) = (null, null);
        return Healthy.Exists(host => (failed = Retry.Try(() => reply = host.Nodes[domain].Get(route))) is null)
            ? reply! : throw failed ?? new Retry("no host has started");
    }

    public List<Volume> Volumes(string domain) => Get(domain, "volumes").Items().ConvertAll(json => new Volume(domain, json));

    public List<Volume> Volumes() => [.. Domains.SelectMany(Volumes)];

    public void Start()
    {
        SetEnvironment();
        Tool.Shell($"""
            mkdir -p tmp dev luns logs share
            mount -t tmpfs -o mode=755 walk tmp
            mount -t tmpfs walk /run
            ip link add switch up type bridge
            cd luns; truncate -s 10G {string.Join(' ', Luns)}
            """);
        Vm.WriteFirmware();
        if (layout.Has(Platform.Nfs))
        {
            // A short outage stays within the lease, and a long one outlasts it.
            NfsServer.Export(lease: 10 * IoTimeout);
        }
        if (layout.Has(Platform.Libvirt) && HasOption(Resident.Feature.Command, Resident.Feature.Word))
        {
            Resident = new Resident(this);
            Background.Start(Resident.Watch);
        }
        Hosts = [.. Enumerable.Range(0, layout.Hosts).Select(index => new Host(this, $"{(char)('a' + index)}", index + 1))];
        Task.WaitAll(Domains.Select(domain => Background.Start(() =>
        {
            Retry.Run($"create {domain}", () => Clients.Run(Hosts[0],
                $"domain create --domain {Location(domain)} --uuid {Uuid(domain)} --io-timeout {IoTimeout.Seconds} --watchdog-timeout 0 "
                + (IsBlock(domain) ? $"--extent-size {ExtentBytes} --takeover {layout.Takeover} --wipe" : "--kind file")));
            if (IsBlock(domain))
            {
                LeaveStaleData(domain);
            }
            Hosts.ForEach(host => Background.Start(host.Nodes[domain].Supervise));
        })));
        foreach (var host in Hosts)
        {
            host.Luns.Mount.Latency = TimeSpan.FromMilliseconds(layout.LatencyMilliseconds);
            if (layout.HasSpare)
            {
                Background.Start(host.Gateway.Supervise);
            }
            if (host.Libvirt is { } libvirt)
            {
                Background.Start(libvirt.Daemon.Supervise);
            }
            Background.Start(() => PowerSwitch.Serve(this, host));
        }
    }

    /// <summary>Earlier releases lack some options.</summary>
    public bool HasOption(string command, string option) => Tool.Run([program, .. command.Split(' '), "--help"]).Contains(option);

    /// <summary>Saves each node's view next to its log.</summary>
    public void SaveState() => Task.WaitAll(
    [
        .. from node in Nodes
           from route in (string[])["status", "hosts", "volumes", "tasks", "guests", "guest-tasks", "journal", "events"]
           select Background.Start(() => File.WriteAllText($"logs/{node}.{route}.json", $"{node.Get(route)}")),
    ], TimeSpan.FromSeconds(5));

    static int SlowdownOf(Layout layout) => UserModeLinux.IsNeededBy(layout.Platform) ? UserModeLinux.Slowdown : 1;

    static TimeSpan IoTimeoutOf(Layout layout) => TimeSpan.FromSeconds(layout.IoTimeoutSeconds * SlowdownOf(layout));

    /// <summary>Leaves a deleted volume's data in the first free extents. No new disk may ever show it.</summary>
    void LeaveStaleData(string domain)
    {
        var (file, place) = (Path.GetFullPath($"tmp/stale-{domain}"), $"--domain {Location(domain)}");
        var bytes = new byte[128 << 20];
        Array.Fill(bytes, (byte)0xEE);
        File.WriteAllBytes(file, bytes);
        Retry.Run($"fill {domain}", () => Clients.Run(Hosts[0], $"volume import {file} --format raw --as raw --alias stale {place}"));
        Retry.Run($"empty {domain}", () => Clients.Run(Hosts[0], $"volume delete stale {place}"));
        File.Delete(file);
    }

    void SetEnvironment()
    {
        foreach (var name in Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(name =>
            name.StartsWith("SPM_", StringComparison.Ordinal) || name.EndsWith("_proxy", StringComparison.OrdinalIgnoreCase)))
        {
            Environment.SetEnvironmentVariable(name, null);
        }
        (string, string)[] variables =
        [
            ("SPM_EXIT_CODES", "detailed"), ("SPM_TRACE", "1"), ("SPM_DOMAIN_TIMEOUT", $"{10 * IoTimeout.Seconds}"),
            ("TMPDIR", Path.GetFullPath("tmp")),
            // These save CPU time; tests/run.sh explains them.
            ("DOTNET_TC_CallCountThreshold", "800"), ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"), ("DOTNET_EnableDiagnostics", "0"),
            ("DOTNET_EnableWriteXorExecute", "0"), ("SSL_CERT_FILE", "/dev/null"), ("SSL_CERT_DIR", "/nonexistent"),
        ];
        foreach (var (name, value) in variables)
        {
            Environment.SetEnvironmentVariable(name, value);
        }
    }
}
