using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Lab.Hosts;

/// <summary>A host that has the file system of a <see cref="LabShare"/> mounted: namespaces in the server's kernel, and a cable between them.</summary>
internal sealed class LabClient(LabHost server, int number) : ILabShell
{
    /// <summary>Where a client has what the server exports.</summary>
    public const string Mounted = "/mnt";

    public string Name => $"client{number}";

    public string Address => $"10.9.{number}.2";

    public string Share => server.Share;

    private string ServerAddress => $"10.9.{number}.1";

    /// <summary>The server's end of the cable.</summary>
    private string Cable => $"to-{Name}";

    private string Spaces => $"/run/{Name}";

    public async Task MountAsync()
    {
        await server.DoAsync($"""
            set -e
            mkdir {Spaces}
            touch {Spaces}/net {Spaces}/uts {Spaces}/mnt
            unshare --net={Spaces}/net --uts={Spaces}/uts --mount={Spaces}/mnt true
            ip link add {Cable} type veth peer name eth0 netns {Spaces}/net
            ip addr add {ServerAddress}/24 dev {Cable}
            ip link set {Cable} up
            printf '%032d\n' {number} >{Spaces}/machine-id
            touch /etc/machine-id
            """);
        await DoAsync($"""
            set -e
            hostname {Name}
            ip addr add {Address}/24 dev eth0
            ip link set lo up
            ip link set eth0 up
            # To the other clients.
            ip route add default via {ServerAddress}
            mount --bind {Spaces}/machine-id /etc/machine-id
            mount -i -t nfs4 -o vers=4.2,hard,addr={ServerAddress},clientaddr={Address} {ServerAddress}:/ {Mounted}
            """);
    }

    public Task<ToolOutcome> RunAsync(string script, TimeSpan? patience = null) => server.RunAsync(Inside(script), patience);

    public Task<string> DoAsync(string script, TimeSpan? patience = null) => server.DoAsync(Inside(script), patience);

    /// <summary>Nothing from it reaches the server any more, and nothing says so.</summary>
    public async Task CutAsync() => await server.DoAsync($"ip link set {Cable} down");

    public async Task JoinAsync() => await server.DoAsync($"ip link set {Cable} up");

    /// <summary>The shell begins its script anew, in the client's namespaces.</summary>
    private string Inside(string script) =>
        $"[ -n \"$inside\" ] || exec env inside=1 nsenter --net={Spaces}/net --uts={Spaces}/uts --mount={Spaces}/mnt sh \"$0\"\n{script}";
}
