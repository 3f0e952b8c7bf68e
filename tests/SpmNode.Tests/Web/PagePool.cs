using System.Net.Sockets;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Health;

namespace OvirtSpm.SpmNode.Tests.Web;

/// <summary>A pool to look at: three hosts, a few volumes and guests; a test changes what it is about. The page is served by the first host.</summary>
sealed class PagePool : IOtherHosts
{
    int othersAsked;

    const long GiB = 1L << 30;

    public PagePool(int hosts = 3, int volumes = 9)
    {
        Hosts = [.. Enumerable.Range(1, hosts).Select(id => new PageHost(id, Name(id)))];
        Volumes = [.. Enumerable.Range(0, volumes).Select(Volume)];
        foreach (var (at, name) in Names.Index().Take(Math.Min(volumes, 6)))
        {
            Hosts[at % hosts].Guests.Add(Guest(name, Volumes[at]));
        }
        Node = new ScriptedNode
        {
            Says = () => StatusOf(Hosts[0]), Watched = () => Hosts[0].Guests, Volumes = () => [.. Volumes], Events = () => Events, Tasks = Tasks,
            Definitions = new ScriptedAttachments { Records = Records },
        };
        Node.Extend = request => new(request.Volume, request.SizeBytes, 1L << 40, 5, 17, []);
        Refresh();
    }

    static readonly string[] Names = ["db", "mail", "web-1", "web-2", "build", "wiki", "archive", "debian-13", "scratch"];

    public List<PageHost> Hosts { get; }

    public List<VolumeReply> Volumes { get; }

    public List<DefinitionReply> Records { get; } = [];

    public List<PoolEvent> Events { get; } =
    [
        Event(1, -7200, "led", "'hosta' is the SPM, epoch 7", "hosta"), Event(2, -3100, "operator", "volume create 'wiki'", "hosta", "'alice' at 192.0.2.40"),
        Event(3, -640, "extend-waited", "volume db was extended after 7.61 s: no SPM responded until then", "hostb"),
    ];

    public ScriptedTasks Tasks { get; } = new();

    public ScriptedNode Node { get; }

    /// <summary>Null while there is none.</summary>
    public int? Leader { get; set; } = 1;

    public double? Silent { get; set; }

    public SpaceReply Space { get; set; } =
        new(35 * 1024 * GiB / 1024, 21 * GiB, 46 * GiB, 300, 105 * GiB, 2 * GiB, 85, "ample", 3 << 10, 7_200_000);

    /// <summary>The SPM and the other hosts are asked at the same time.</summary>
    public int OthersAsked => Volatile.Read(ref othersAsked);

    /// <summary>To be called after a host has changed.</summary>
    public void Refresh() => Node.Known =
    [
        .. Hosts.Select(host => new HostReply(
            host.Id, host.Name, host.State, 1, $"http://192.0.2.{host.Id}:7400", host.Id == Leader ? "spm" : "hsm", host.Since, "device",
            $"1.4.0+{new string('c', 40)}", 0, host.Maintenance, "node", host.Id == 1 ? null : host.Reached, "only")),
    ];

    public async Task<StatusReply> StatusAsync(string url) => (await AskAsync(url)).Status;

    public Task<HostLoadReply> LoadAsync(string url) => Task.FromResult(new HostLoadReply(2, 4 * GiB, 28 * GiB, 0, HasLibvirt: true));

    public Task<HostReport> AskAsync(string url)
    {
        Interlocked.Increment(ref othersAsked);
        var host = Hosts.Single(host => url == $"http://192.0.2.{host.Id}:7400");
        return host.State == "live" && host.Reached
            ? Task.FromResult(new HostReport(StatusOf(host), host.Guests, host.Tasks, host.Backups))
            : throw Refusal.Unavailable($"no answer from {url}: Connection refused. Is the node running there?");
    }

    public static GuestReply Guest(string name, VolumeReply volume, string state = "running", string disk = "quiet", string? why = null, bool isError = false) => new(
        name, $"/run/{name}.qmp", state,
        [new(volume.Volume, disk, volume.AllocatedBytes, volume.AllocatedBytes * 7 / 10, null, 3, 41, null, [8, 12, 41])],
        why, isError, "auto_resume");

    /// <summary>Registers a guest of 2 GiB that has one disk, and its name.</summary>
    public void Register(int disk, string state) => Records.Add(
        new(Volumes[disk].Alias!, Guid.NewGuid(), "v", state, Hosts[disk % Hosts.Count].Name, "1-0", [Volumes[disk].Volume])
        {
            MemoryBytes = 2 * GiB,
        });

    /// <summary>Serves the page to somebody who needs no token.</summary>
    public Task<ServedNode> ServeAsync(Role role = Role.Admin)
    {
        Refresh();
        return ServedNode.StartAsync(Node, new(new Known(role), others: this));
    }

    /// <summary>Puts a snapshot of 1 GiB directly below a disk.</summary>
    public void Snapshot(string disk, string name)
    {
        var at = Volumes.FindIndex(volume => volume.Alias == disk);
        Volumes.Add(Volumes[at] with
        {
            Volume = $"{Guid.NewGuid()}", Role = "internal", Part = VolumePart.Snapshot, Alias = $"{disk}@{name}", AllocatedBytes = GiB,
        });
        Volumes[at] = Volumes[at] with { Parent = Volumes[^1].Volume };
    }

    /// <summary>Writes and has got more space.</summary>
    public void Grow(string guest, long bytes)
    {
        foreach (var host in Hosts)
        {
            var at = host.Guests.FindIndex(one => one.Name == guest);
            if (at >= 0)
            {
                var disk = host.Guests[at].Disks[0];
                host.Guests[at] = host.Guests[at] with { Disks = [disk with { AllocatedBytes = disk.AllocatedBytes + bytes, HighestWrittenBytes = disk.HighestWrittenBytes + bytes }] };
            }
        }
    }

    public static PoolEvent Event(long number, double seconds, string kind, string text, string host, string? by = null) =>
        new(number, DateTimeOffset.UtcNow.AddSeconds(seconds), kind, text, host, By: by);

    static string Name(int id) => id <= 26 ? $"host{(char)('a' + id - 1)}" : $"host{id}";

    VolumeReply Volume(int at)
    {
        var name = at < Names.Length ? Names[at] : $"vm-{at:0000}";
        var (size, has) = ((at % 7 + 1) * 20 * GiB, (at % 5 + 1) * GiB + GiB / 4);
        var host = at % 3 == 2 && at > 5 || name is "debian-13" or "scratch" ? null : Hosts[at % Hosts.Count];
        return new VolumeReply(
            $"{at + 1:x8}-6c1d-4b7e-9a52-{at * 7919L % 0xffffff:x12}", "i", null, name == "debian-13" ? "template" : "leaf", name, "cow", "sparse", size, has, size * 11 / 10, at, "ready",
            host is null ? [] : [$"{host.Name} (host id {host.Id})"], [])
        {
            ActiveHosts = host is null ? null : [new(host.Name, host.Id, ActiveHost.Write)],
            Part = name == "debian-13" ? VolumePart.Template : VolumePart.Top,
        };
    }

    StatusReply StatusOf(PageHost host) => new(
        "5d0c1f7e-2f0b-4a3e-8d57-0b8a3f4f2c11", host.Id, host.Name, host.Id == Leader ? "leading" : host.Role, 1, 7, host.Margin, Leader, Leader is { } id ? Hosts[id - 1].Name : null, null, 17,
        Space.FreeBytes, 10, 60, "device", 162.5, 0, 0, 0, host.Active, [], host.Id == Leader ? Space : null, LeaderSilentSeconds: Silent,
        Ranked: host.Warnings.ConvertAll(warning => warning.OrCode(ProblemCode.Node)));
}

sealed record PageHost(int Id, string Name)
{
    public string State { get; set; } = "live";

    public string Role { get; set; } = "following";

    public double Since { get; set; } = 4;

    public double Margin { get; set; } = 60 + Id * 7 % 20;

    public bool Maintenance { get; set; }

    public bool Reached { get; set; } = true;

    public List<WarningReply> Warnings { get; } = [];

    public List<GuestReply> Guests { get; } = [];

    public List<ActiveVolumeReply> Active { get; } = [];

    public List<TaskReply> Tasks { get; } = [];

    public List<BackupAgeReply> Backups { get; } = [];
}

sealed class Known(Role role) : ICallers
{
    public ValueTask<Caller?> FindAsync(Socket connection) => new(new Caller(role, "somebody"));
}
