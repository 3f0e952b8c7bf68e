namespace OvirtSpm.SpmNode.Cli;

/// <summary>Checks the status that this host's node reports for itself and the other hosts.</summary>
static class PoolCheck
{
    /// <summary>The tolerated clock skew. Event timestamps and token expiry depend on each host's own clock.</summary>
    static readonly TimeSpan ClockLimit = TimeSpan.FromSeconds(5);

    public static async Task<IReadOnlyList<Finding>> RunAsync(NodeClient node)
    {
        StatusReply status;
        IReadOnlyList<HostReply> hosts;
        try
        {
            (status, hosts) = (await node.StatusAsync(), await node.HostsAsync());
        }
        catch (Refusal silent)
        {
            return [Finding.Wrong("node", silent.Message)];
        }
        var advice = await ShortPrefixesAsync(node);
        if (LocalDomain.Is(status.Kind))
        {
            return [Finding.Fine("node", $"'{status.Name}' owns the domain"), .. advice,
                .. status.Warnings.Select(warning => Finding.Wrong("node", warning))];
        }
        var (own, others) = (hosts.First(host => host.HostId == status.HostId), hosts.Where(host => host.HostId != status.HostId && host.State == "live").ToList());
        return
        [
            status.LeaseMarginSeconds > 0 ? Finding.Fine("node", $"'{status.Name}' holds host id {status.HostId}")
                : Finding.Wrong("node", "does not hold its host id. See its log for the cause (journalctl -u spm-node)"),
            status.LeaderName is { } spm ? Finding.Fine("SPM", spm)
                : Finding.Wrong("SPM", $"none at the moment; another host takes over within {status.FailoverBoundSeconds:0} s"),
            .. status.Warnings.Select(warning => Finding.Wrong("node", warning)),
            .. (status.PendingUpgrades ?? []).Select(pending => Finding.Fine("upgrade", pending)),
            .. others.Where(host => host.Kind == "node" && host.Build is not null && host.Build != own.Build)
                .Select(host => Finding.Wrong("version",
                    $"'{host.Name}' runs version {host.Build}, this host {own.Build}. Update the hosts one at a time")),
            .. (await Task.WhenAll(others.Where(host => host is { Kind: "node", Tls: not (null or "no") }).Select(host => ClockAsync(node, host)))).OfType<Finding>(),
            Finding.Fine("hosts", others.Count switch { 0 => "no other host is running", 1 => "one other host is running", var more =>
                $"{more} other hosts are running" }),
            .. advice,
        ];
    }

    /// <summary>This is only advice, because scripts may rely on short prefixes.</summary>
    static async Task<Finding[]> ShortPrefixesAsync(NodeClient node)
    {
        try
        {
            return (await node.AskAsync(new GetDomainRequest())).Space.RefusesShortPrefixes == true ? []
                : [Finding.Fine("names", "a name such as 'db01' that no disk has is taken as a UUID prefix. Recommended, unless your "
                    + "scripts use such prefixes: spm domain set --short-prefixes refuse")];
        }
        catch (Refusal)
        {
            return [];
        }
    }

    /// <returns>Null if the host's clock is within the limit or cannot be read.</returns>
    static async Task<Finding?> ClockAsync(NodeClient node, HostReply host)
    {
        try
        {
            var ahead = await node.ClockOfAsync(host.Name) - DateTimeOffset.UtcNow;
            return ahead?.Duration() > ClockLimit
                ? Finding.Wrong("clock", $"the clock of '{host.Name}' is {ahead.Value.Duration().TotalSeconds:0} s "
                    + $"{(ahead > TimeSpan.Zero ? "ahead of" : "behind")} this host's. This affects the event log and tokens, but not "
                    + "leases. Synchronise both clocks (chrony)") : null;
        }
        catch (Refusal)
        {
            return null;
        }
    }
}
