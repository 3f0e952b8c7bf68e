using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Hosting;

/// <summary>Notices that other machines use the pool and cannot reach this node.</summary>
/// <remarks>
/// On one machine loopback is right, and the safest there is. With a second machine it is a mistake that shows late: as long as this
/// host is no SPM, everything seems to work.
/// </remarks>
sealed class Reachability(Membership membership, NodeAddress address, ILogger log)
{
    string? told;

    /// <summary>For people; null while no other host is the worse for it.</summary>
    public string? Problem
    {
        get
        {
            var others = Others.Select(host => membership.RecordOf(host.Id, host.Generation)).OfType<HostRecord>().Where(record => record.Url.Length > 0).ToList();
            // Two that live cannot have one address, unless each of them is alone with it.
            var alike = others.Find(record => record.Url == address.Url);
            if (NodeAddress.IsForOwnHostOnly(address.Url))
            {
                return (alike ?? others.Find(record => record.BootId != membership.Identity.BootId)) is { } other
                    ? $"{KnownHost.Call(other.Host, other.Name)} is another machine and cannot reach this node at {address.Url}: "
                        + $"while this host is SPM, guests there cannot get space. {NodeAddress.Advice("this node", address.Url)}"
                    : null;
            }
            return alike is null
                ? null
                : $"{KnownHost.Call(alike.Host, alike.Name)} advertises the same address as this node, {address.Url}: "
                    + "correct --listen or --advertise on one of the two hosts.";
        }
    }

    IEnumerable<HostView> Others =>
        (membership.Keeper?.Hosts.Snapshot() ?? []).Where(host => host.Id != membership.Identity.HostId && host.State == HostState.Live);

    /// <summary>Writes to the log when it begins and when it is over.</summary>
    public async Task LookAsync()
    {
        if (Others.Any(host => membership.RecordOf(host.Id, host.Generation) is null))
        {
            // An SPM reads them when it is asked for something that needs them; this one may never be asked.
            try
            {
                await membership.RefreshRecordsAsync();
            }
            catch (IOException)
            {
                // Who has no record then is not judged; the next look may read it.
            }
        }
        var now = Problem;
        if (now != told)
        {
            log.Tell(now is null ? LogLevel.Information : LogLevel.Warning, now is null
                ? $"resolved: every running host of the pool can reach this node at {address.Url}"
                : $"WARNING: {now}");
        }
        told = now;
    }
}
