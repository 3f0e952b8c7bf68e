namespace OvirtSpm.Workflows.Hosts;

/// <summary>The hosts of a pool, as a command that migrates guests sees them.</summary>
/// <param name="Url">The node that has listed them.</param>
/// <param name="Virsh">Null if virsh is not installed.</param>
/// <param name="Here">The host that runs the command, if that node is its own.</param>
sealed record PoolLibvirt(string Url, IReadOnlyList<HostReply> Hosts, RunVirsh? Virsh, string Transport, string? Here)
{
    public static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(20);

    public static async Task<PoolLibvirt> ReadAsync(WorkflowContext context, string url, RunVirsh? virsh, string transport)
    {
        await using var node = context.Connect(url, ReplyTimeout);
        var hosts = await node.HostsAsync();
        var isOwn = node.Address.StartsWith(LocalSocket.Scheme, StringComparison.Ordinal) || ThisHost.IsHere(node.Address);
        return new(url, hosts, virsh, transport, isOwn ? (await node.StatusAsync()).Name : null);
    }

    public static string WayBackFor(string host) => $"To return it to service, run: spm host maintenance {Shell.Word(host)} off";

    /// <param name="host">A name or a host id.</param>
    public HostReply Find(string host) => Hosts.Where(one => one.Name == host || $"{one.HostId}" == host).MaxBy(one => one.State == "live")
        ?? throw Refusal.NotFound($"the pool has no host '{host}'. 'spm host list' shows its hosts.");

    /// <returns>The host's name.</returns>
    /// <exception cref="Refusal">The host is in maintenance, or does not respond.</exception>
    public async Task<string> RequireReceiverAsync(WorkflowContext context, string host)
    {
        var target = Find(host);
        if (target.Maintenance)
        {
            throw Refusal.Invalid($"'{target.Name}' is in maintenance, so it receives no guests. {WayBackFor(target.Name)}");
        }
        await using var node = context.Connect(Url, ReplyTimeout);
        await node.OnAsync(target.Name);
        return target.Name;
    }

    public HostLibvirt LibvirtOf(string host) => new(
        Virsh ?? throw Refusal.Unavailable("virsh is not installed; install the package libvirt-clients."),
        host == Here ? "qemu:///system" : $"qemu+{Transport}://{host}/system");
}
