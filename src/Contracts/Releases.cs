namespace OvirtSpm.Contracts;

/// <summary>What a host supports, from the version in its host record.</summary>
static class Releases
{
    /// <param name="what">The start of the error message.</param>
    /// <exception cref="Refusal">One of the nodes would delete a protected disk as SPM.</exception>
    public static void RequireProtection(IEnumerable<(string Name, string? Build)> nodes, string what)
    {
        var earlier = nodes.Where(node => Version.TryParse(node.Build?.Split('+', '-')[0], out var its) && its < new Version(1, 1));
        if (string.Join(" and ", earlier.Select(node => $"'{node.Name}'")) is { Length: > 0 } names)
        {
            throw Refusal.Conflict($"{what}: the release on {names} is older than 1.1.0, and ignores protection. "
                + "Upgrade and start the node there; remove a host that is gone with 'spm host forget'.");
        }
    }

    public static void RequireProtection(IEnumerable<HostReply> hosts, string what) =>
        RequireProtection(hosts.Where(host => host.Url is { Length: > 0 }).Select(host => (host.Name, host.Build)), what);
}
