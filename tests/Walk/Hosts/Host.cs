using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OvirtSpm.Walk.Hosts;

/// <summary>A set of namespaces with its own address, machine id, boot id and view of the LUNs.</summary>
sealed class Host
{
    readonly Process holder;
    readonly Lock power = new();

    public Host(Pool pool, string name, int number)
    {
        (Name, Address, Home) = (name, $"192.0.2.{number}", Path.GetFullPath($"tmp/{name}"));
        Luns = new LunView($"{Home}/dev");
        Tool.Shell($"cd {Home}; mkdir -p run etc/domains; echo {Guid.NewGuid():N} >machine; touch boot");
        holder = Tool.Start("unshare", "--mount", "--net", "--uts", "sh", "-ec", $"""
            mount --bind {Home}/dev dev
            mount --bind {Home}/boot /proc/sys/kernel/random/boot_id
            for file in /etc/machine-id /var/lib/dbus/machine-id; do [ ! -e $file ] || mount --bind {Home}/machine $file; done
            mount --bind {Home}/run /run
            hostname {name}
            echo ready
            exec sleep infinity
            """);
        _ = holder.StandardOutput.ReadLine() ?? throw new IOException(holder.Finish().Errors);
        Tool.Shell($"""
            ip link add to-{name} master switch type veth peer name eth0 netns {holder.Id}
            nsenter -t {holder.Id} -n sh -ec 'ip link set lo up; ip address add {Address}/24 dev eth0; ip link set eth0 up'
            """);
        foreach (var (index, domain) in Pool.Domains.Index())
        {
            var file = domain == Pool.Main ? $"{Home}/etc/node.json" : $"{Home}/etc/domains/{domain}.json";
            File.WriteAllText(file, JsonSerializer.Serialize(new
            {
                name, lun = pool.Location(domain), uuid = Pool.Uuid(domain), state = $"{Home}/{domain}", listen = $"{Address}:7400",
                devices = new[] { pool.Location(Pool.ExtraLun) }.Where(_ => domain == Pool.Main), sleep = "none", warmUp = false,
                messages = pool.Layout.Messages, messagesPort = 8400 + index, fenceDirectory = Path.GetFullPath("tmp/fence"),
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

    public Dictionary<string, Service> Nodes { get; } = [];

    public Service Gateway { get; }

    public bool IsOn { get; private set; }

    public int PowerCuts { get; private set; }

    public Process Start(params string[] line)
    {
        lock (power)
        {
            Retry.Unless(IsOn, $"{Name} is off");
            var process = Tool.Start(
            [
                "nsenter", "-t", $"{holder.Id}", "-m", "-n", "-u", "env", "-C", Environment.CurrentDirectory, $"SPM_CONFIG_DIR={Home}/etc",
                "sh", "-c", "echo; exec \"$@\" </dev/null", "sh", .. line,
            ]);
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
        }
    }

    public void SetPaths(LunView.PathState state)
    {
        lock (power)
        {
            Luns.Set(IsOn ? state : LunView.PathState.Failing);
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
            Retry.Until($"the processes of {Name} exit", () => Processes().Count(process => Libc.Kill(process, Libc.Sigkill) == 0) == 0);
        }
    }

    public void PowerOn()
    {
        lock (power)
        {
            if (!IsOn)
            {
                Transcript.Add($"# {Name} boots");
                Tool.Shell($"cd {Home}; rm -rf run/* main/run spare/run; echo {Guid.NewGuid()} >boot");
                IsOn = true;
                SetPaths(LunView.PathState.Up);
                SetLink(isUp: true);
            }
        }
    }

    public override string ToString() => Name;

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

    List<int> Processes() =>
    [
        .. Directory.GetDirectories("/proc").Select(path => int.TryParse(Path.GetFileName(path), out var id) ? id : holder.Id)
            .Where(id => id != holder.Id && NamespaceOf(id) == NamespaceOf(holder.Id)),
    ];
}
