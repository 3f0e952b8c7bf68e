namespace OvirtSpm.Walk.Hosts;

/// <summary>Exports the directory <c>share</c> on the hosts' switch. The checks read that directory itself.</summary>
static class NfsServer
{
    const string Address = "192.0.2.100";

    static readonly string script = UserModeLinux.Script("nfs.sh");

    /// <summary>Fails the requests that wait for the server. The share stays mounted if it is busy.</summary>
    public static string[] AbortCommand => ["umount", "--force", "--no-canonicalize", "--internal-only", Path.GetFullPath("share")];

    /// <param name="lease">How long the server keeps the locks of a host that it does not hear from.</param>
    public static void Export(TimeSpan lease)
    {
        // A bridge would otherwise change its address with its ports.
        Tool.Shell($"ip link set lo up; ip link set switch address 02:00:00:00:00:ff; ip address add {Address}/24 dev switch");
        Tool.Run(script, "export", Path.GetFullPath("share"), $"{lease.TotalSeconds}");
        Start();
    }

    public static void Start() => Tool.Run(script, "start");

    public static void Stop() => Tool.Run(script, "stop");

    /// <summary>The options are those of the manual.</summary>
    public static string[] MountCommand(Host host) =>
        ["mount", "-i", "-t", "nfs4", "-o", $"vers=4.2,hard,addr={Address},clientaddr={host.Address}", $"{Address}:/", "share"];

    /// <summary>Drops the packets between the server and a host during an action. The hosts still reach each other.</summary>
    public static void WhileCutOff(IReadOnlyList<Host> hosts, Action action)
    {
        Tool.Shell(string.Join('\n', hosts.Select(host => $"ip route add blackhole {host.Address}")));
        action();
        Tool.Shell(string.Join('\n', hosts.Select(host => $"ip route delete blackhole {host.Address}")));
    }
}
