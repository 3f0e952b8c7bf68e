using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OvirtSpm.Walk.Hosts;

/// <summary>A set of namespaces with its own address, machine id, boot id and view of the LUNs.</summary>
sealed class Host
{
    readonly Layout layout;
    readonly int number;
    readonly Lock power = new();
    Process holder;
    Process? shareUser;
    bool hasLink, hasPaths;

    public Host(Pool pool, string name, int number)
    {
        (Name, Address, Home) = (name, $"192.0.2.{number}", Path.GetFullPath($"tmp/{name}"));
        (layout, this.number) = (pool.Layout, number);
        if (layout.Has(Platform.Mapped))
        {
            Luns = new LunView($"{Home}/paths");
            Devices = new HostDevices(name, $"{Home}/paths", $"{Home}/dev");
        }
        else
        {
            Luns = new LunView($"{Home}/dev");
        }
        Tool.Shell($"cd {Home}; mkdir -p run etc/domains; echo {Guid.NewGuid():N} >machine; touch boot");
        Libvirt = layout.Has(Platform.Libvirt) ? new Libvirt(this) : null;
        Libvirt?.Install(pool.Program);
        holder = CreateNamespaces();
        foreach (var (index, domain) in pool.Domains.Index())
        {
            var file = domain == Pool.Main ? $"{Home}/etc/node.json" : $"{Home}/etc/domains/{domain}.json";
            File.WriteAllText(file, JsonSerializer.Serialize(new
            {
                name, lun = pool.Location(domain), uuid = Pool.Uuid(domain), state = StateOf(domain), listen = $"{Address}:7400",
                devices = new[] { pool.Location(Pool.ExtraLun) }.Where(_ => domain == Pool.Main), sleep = "none", warmUp = false,
                messages = pool.Layout.Messages, messagesPort = 8400 + index, fenceDirectory = Path.GetFullPath("tmp/fence"),
                activation = Devices is not null && pool.IsBlock(domain) ? "auto" : null,
                restartGuests = pool.Resident is null ? (bool?)null : true,
                // R64: a host without power looks hung, because its agent reports "on".
                separateNetworks = pool.Resident is not null && number % 2 == 1 && pool.HasOption("host fence", "withdraws")
                    ? true : (bool?)null,
                // Hosts that all pick an id at once collide, which delays the start.
                hostId = number == 1 ? (int?)null : number,
            }, new JsonSerializerOptions { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull }));
            Nodes[domain] = new Service(this, domain, [pool.Program, "node", "--config", file]);
        }
        Gateway = new Service(this, "gateway", [pool.Program, "gateway"]);
        PowerOn();
    }

    public string Name { get; }

    public string Address { get; }

    public string Home { get; }

    public LunView Luns { get; }

    /// <summary>Null if the LUNs are files.</summary>
    public HostDevices? Devices { get; }

    public Libvirt? Libvirt { get; }

    public Dictionary<string, Service> Nodes { get; } = [];

    public Service Gateway { get; }

    public bool IsOn { get; private set; }

    /// <summary>Whether it has lost its power, or both its storage and its network.</summary>
    public bool IsCutOff => !IsOn || !hasLink && !hasPaths;

    public int PowerCuts { get; private set; }

    /// <summary>A node's state directory, as the host sees it. libvirt's hook needs the package's paths.</summary>
    public string StateOf(string domain) => Libvirt is null ? $"{Home}/{domain}" : $"/var/lib/spm{Below(domain)}";

    public string ApiSocketOf(string domain) =>
        Libvirt is null ? $"{Home}/{domain}/run/api.sock" : Outside($"/run/spm{Below(domain)}/api.sock");

    /// <summary>Where the walk finds a file of the host. The path is relative if that makes it short enough for a socket.</summary>
    public string Outside(string path) => path.Split('/') switch
    {
        ["", "run", ..] => $"tmp/{Name}{path}",
        ["", "var", "lib", .. var rest] => $"tmp/{Name}/lib/{string.Join('/', rest)}",
        _ => path,
    };

    public Process Start(params string[] line)
    {
        lock (power)
        {
            Retry.Unless(IsOn, $"{Name} is off");
            var process = Tool.Start(Inside(["sh", "-c", "echo; exec \"$@\" </dev/null", "sh", .. line]));
            // A power-off finds the process only once it has entered the namespaces.
            process.StandardOutput.ReadLine();
            return process;
        }
    }

    public Process StartLogged(string log, string[] line) =>
        Start(["sh", "-c", "exec \"$@\" >>$0 2>&1", $"logs/{Name}-{log}.log", .. line]);

    public void SetLink(bool isUp)
    {
        lock (power)
        {
            Tool.Run("ip", "link", "set", $"to-{Name}", isUp && IsOn ? "up" : "down");
            hasLink = isUp;
        }
    }

    /// <summary>R65: one of its nodes has withdrawn in this boot. A boot empties these directories.</summary>
    public bool HasWithdrawn => Tool.Shell(
        $"cd {Home}; find run/spm main/run spare/run -maxdepth 2 -name withdrawal.json 2>/dev/null || true").Trim().Length > 0;

    public void SetPaths(LunView.PathState state)
    {
        lock (power)
        {
            Luns.Set(IsOn ? state : LunView.PathState.Failing);
            hasPaths = state == LunView.PathState.Up;
        }
    }

    public void PowerOff()
    {
        lock (power)
        {
            Transcript.Add($"# {Name} loses power");
            (IsOn, PowerCuts) = (false, PowerCuts + 1);
            // Neither may its processes react to the failure, nor its peers see their connections close.
            Luns.Set(LunView.PathState.Hanging);
            Processes().ForEach(process => Libc.Kill(process, Libc.Sigstop));
            SetLink(isUp: false);
            Luns.Set(LunView.PathState.Failing);
            KillProcesses();
            Devices?.RemoveMaps();
        }
    }

    public void PowerOn()
    {
        lock (power)
        {
            if (!IsOn)
            {
                Transcript.Add($"# {Name} boots");
                Tool.Shell($"""
                    cd {Home}
                    [ ! -d run/spm/disks ] || chattr -i run/spm/disks
                    rm -rf run/* main/run spare/run
                    mkdir -m 777 run/guests
                    echo {Guid.NewGuid()} >boot
                    """);
                if (PowerCuts > 0 && UserModeLinux.IsNeededBy(layout.Platform))
                {
                    ReplaceNamespaces();
                }
                IsOn = true;
                SetPaths(LunView.PathState.Up);
                SetLink(isUp: true);
                if (layout.Has(Platform.Nfs))
                {
                    MountShare();
                }
            }
        }
    }

    public List<int> Processes() =>
    [
        .. Directory.GetDirectories("/proc").Select(path => int.TryParse(Path.GetFileName(path), out var id) ? id : holder.Id)
            .Where(id => id != holder.Id && NamespaceOf(id) == NamespaceOf(holder.Id)),
    ];

    public override string ToString() => Name;

    static string Below(string domain) => domain == Pool.Main ? "" : $"/domains/{domain}";

    static string? NamespaceOf(int process)
    {
        try
        {
            return new FileInfo($"/proc/{process}/ns/uts").LinkTarget;
        }
        catch (Exception exited) when (exited is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <returns>The process that keeps them alive.</returns>
    Process CreateNamespaces()
    {
        // The names in /dev/mapper are the same on all hosts, so each needs a /dev of its own.
        // libvirt probes QEMU again at every request if root can open /dev/kvm and its own user cannot.
        var nodes = $"{Home}/nodes";
        var devices = $"rm -rf {nodes}; cp -ax /dev {nodes}; rm -f {nodes}/kvm; umount -l /dev; mount --bind {nodes} /dev";
        var created = Tool.Start("unshare", "--mount", "--net", "--uts", "sh", "-ec", $"""
            mount --bind {Home}/dev dev
            {Libvirt?.Mounts}
            mount --bind {Home}/boot /proc/sys/kernel/random/boot_id
            for file in /etc/machine-id /var/lib/dbus/machine-id; do [ ! -e $file ] || mount --bind {Home}/machine $file; done
            mount --bind {Home}/run /run
            {(Devices is null && Libvirt is null ? "" : devices)}
            hostname {Name}
            echo ready
            exec sleep infinity
            """);
        _ = created.StandardOutput.ReadLine() ?? throw new IOException(created.Finish().Errors);
        Tool.Shell($"""
            ip link add to-{Name} master switch type veth peer name eth0 address 02:00:00:00:00:{number:x2} netns {created.Id}
            nsenter -t {created.Id} -n sh -ec 'ip link set lo up; ip address add {Address}/24 dev eth0; ip link set eth0 up'
            """);
        return created;
    }

    /// <summary>An NFS client belongs to a network namespace. The server takes a new one for a reboot, and drops the old locks.</summary>
    void ReplaceNamespaces()
    {
        Tool.Run("ip", "link", "delete", $"to-{Name}");
        holder.Signal(Libc.Sigkill);
        shareUser.Signal(Libc.Sigkill);
        holder = CreateNamespaces();
    }

    void MountShare()
    {
        Retry.Run($"{Name} mounts the share", () => Tool.Run(Inside(NfsServer.MountCommand(this))));
        // While the share is busy, a forced unmount only fails its requests. A complete one would wait for the server.
        shareUser = Tool.Start("nsenter", "-t", $"{holder.Id}", "-m", "env", "-C", Path.GetFullPath("share"), "sleep", "infinity");
    }

    string[] Inside(string[] line) =>
    [
        "nsenter", "-t", $"{holder.Id}", "-m", "-n", "-u", "env", "-C", Environment.CurrentDirectory, $"SPM_CONFIG_DIR={Home}/etc",
        .. Devices is null ? [] : new[] { $"LD_PRELOAD={UserModeLinux.OwnMaps}" }, .. line,
    ];

    void KillProcesses()
    {
        // A process leaves its namespaces before it closes its files, which may wait for a map or for the NFS server.
        HashSet<int> dying = [];
        Retry.Until($"the processes of {Name} exit", () =>
        {
            var killed = Processes().FindAll(process => Libc.Kill(process, Libc.Sigkill) == 0);
            if (!UserModeLinux.IsNeededBy(layout.Platform))
            {
                return killed is [];
            }
            dying.UnionWith(killed);
            Devices?.FailWaiting();
            if (shareUser is not null)
            {
                Retry.Try(() => Tool.Run(Inside(NfsServer.AbortCommand)));
            }
            return dying.All(process => !Directory.Exists($"/proc/{process}"));
        });
    }
}
