namespace OvirtSpm.Coordination.Hosts;

/// <summary>R41: refuses changes that a node of an earlier release would mishandle.</summary>
static class ReleaseGate
{
    /// <summary>Stopped hosts count, too: they may come back.</summary>
    /// <param name="what">What is not done, such as "the rules were not changed".</param>
    /// <exception cref="Refusal">A host has not announced that it supports the change.</exception>
    public static async Task RequireAsync(IControlArea area, string what)
    {
        var members = await new MemberRecordStore(area).ReadUpToAsync(SpmLayout.Hosts);
        var earlier = (await new HostRecordStore(area).ReadAllAsync()).Select(pair => pair.Newest).OfType<HostRecord>()
            .Where(host => host.Url.Length > 0
                && !(members[host.Host - 1].Newest is { FollowsStorageChanges: true } member && member.Generation >= host.Generation))
            .Select(host => KnownHost.Call(host.Host, host.Name)).ToList();
        if (earlier.Count > 0)
        {
            throw Refusal.Conflict($"{what}: the node on {string.Join(" and on ", earlier)} is of an earlier release, or has not finished "
                + "starting. Upgrade and start it; remove a host that no longer exists with 'spm host forget'.");
        }
    }
}
