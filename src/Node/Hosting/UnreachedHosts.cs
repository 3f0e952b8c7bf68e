namespace OvirtSpm.Node.Hosting;

/// <summary>Words the warnings about the hosts that hold their host ids and do not answer this host's probes.</summary>
static class UnreachedHosts
{
    public static List<WarningReply> Warnings(IEnumerable<int> unreached, Func<int, string> label, Predicate<int> isFenced)
    {
        var hosts = unreached.Order().ToList();
        if (hosts.Count >= KnownHost.Many)
        {
            // Health drops the warning about a single host whose fate it knows, but a shared warning names no host id.
            hosts.RemoveAll(isFenced);
        }
        if (hosts.Count >= KnownHost.Many)
        {
            var text = $"{KnownHost.Some(hosts, label)} hold their host ids, but this host cannot reach them over the network: check "
                + "their power, and the network between the hosts";
            return [Warning(text, null)];
        }
        return hosts.ConvertAll(host => Warning(
            $"{label(host)} holds its host id, but this host cannot reach it over the network: check its power, and the network between "
            + "the two", host));
    }

    static WarningReply Warning(string text, int? host) => new(WarningReply.Care, text) { Code = ProblemCode.Unreachable, HostId = host };
}
