using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Hosting;

/// <summary>Detects that other machines in the pool cannot use this node's advertised address.</summary>
/// <remarks>
/// Loopback is the safest choice for a single machine. With a second machine, the mistake would go unnoticed until this host becomes SPM.
/// </remarks>
sealed class Reachability(Membership membership, NodeAddress address, ILogger log)
{
    string? reported;

    /// <summary>A warning for the operator; null if no other host is affected.</summary>
    public string? Problem
    {
        get
        {
            var others = Others.Select(host => membership.RecordOf(host.Id, host.Generation)).OfType<HostRecord>().Where(record => record.Url.Length > 0).ToList();
            // Two live nodes can share an address only if it is local to each of their machines.
            var alike = others.Find(record => record.Url == address.Url);
            if (NodeAddress.IsForOwnHostOnly(address.Url))
            {
                return (alike ?? others.Find(record => record.BootId != membership.Identity.BootId)) is { } other
                    ? $"{KnownHost.Label(other.Host, other.Name)} is another machine and cannot reach this node at {address.Url}: "
                        + $"while this host is SPM, guests there cannot get space. {NodeAddress.Advice("this node", address.Url)}"
                    : null;
            }
            return alike is null
                ? null
                : $"{KnownHost.Label(alike.Host, alike.Name)} advertises the same address as this node, {address.Url}: "
                    + "correct --listen or --advertise on one of the two hosts.";
        }
    }

    IEnumerable<HostView> Others =>
        (membership.Keeper?.Hosts.Snapshot() ?? []).Where(host => host.Id != membership.Identity.HostId && host.State == HostState.Live);

    /// <summary>Logs the problem when it appears and when it is resolved.</summary>
    public async Task CheckAsync()
    {
        if (Others.Any(host => membership.RecordOf(host.Id, host.Generation) is null))
        {
            // An SPM reads the host records on demand, but an unreachable one may never get a request that needs them.
            try
            {
                await membership.RefreshRecordsAsync();
            }
            catch (IOException)
            {
                // Hosts without a known record are ignored until the next check.
            }
        }
        var now = Problem;
        if (now != reported)
        {
            log.Write(now is null ? LogLevel.Information : LogLevel.Warning, now is null
                ? $"resolved: every running host of the pool can reach this node at {membership.Identity.Show(address.Url)}"
                : $"WARNING: {now}");
        }
        reported = now;
    }
}
