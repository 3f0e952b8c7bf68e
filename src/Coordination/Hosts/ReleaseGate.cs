namespace OvirtSpm.Coordination.Hosts;

/// <summary>R41: refuses changes that a node of an earlier release would mishandle.</summary>
static class ReleaseGate
{
    const int MaxPolls = 25;

    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Requires every host's support, including that of stopped hosts, which may come back.</summary>
    /// <param name="what">The start of the error message, such as "the rules were not changed".</param>
    /// <param name="clock">
    /// If given, waits briefly for joining nodes, which write their member record a moment after they have joined.
    /// </param>
    /// <param name="supports">Tests a member record; by default, for the support of storage changes.</param>
    /// <exception cref="Refusal">A host has not announced that it supports the change.</exception>
    public static async Task RequireAsync(
        IControlArea area, string what, TimeProvider? clock = null, Func<MemberRecord, bool>? supports = null)
    {
        supports ??= member => member.FollowsStorageChanges;
        var hosts = await UnannouncedAsync(area, supports);
        for (var poll = 0; clock is not null && poll < MaxPolls && await AreJoiningAsync(area, hosts); poll++)
        {
            await Task.Delay(PollInterval, clock);
            hosts = await UnannouncedAsync(area, supports);
        }
        var earlier = hosts.ConvertAll(one => KnownHost.Label(one.Host.Host, one.Host.Name));
        if (earlier.Count > 0)
        {
            throw Refusal.Conflict($"{what}: the node on {string.Join(" and on ", earlier)} is of an earlier release, or has not finished "
                + "starting. Upgrade and start it; remove a host that no longer exists with 'spm host forget'.");
        }
    }

    /// <summary>Whether every host, including the stopped ones, has announced its support.</summary>
    public static async Task<bool> IsOpenAsync(IControlArea area, Func<MemberRecord, bool> supports) =>
        await UnannouncedAsync(area, supports) is [];

    static async Task<bool> AreJoiningAsync(IControlArea area, List<(HostRecord Host, MemberRecord? Member)> hosts) =>
        hosts.Count > 0 && await HostWatch.HeldAsync(area) is var held
        && hosts.TrueForAll(one => one.Member is null && held.Any(holder => holder.HostId == one.Host.Host));

    /// <returns>The hosts that have not announced support, each with its current member record if it has one.</returns>
    static async Task<List<(HostRecord Host, MemberRecord? Member)>> UnannouncedAsync(IControlArea area, Func<MemberRecord, bool> supports)
    {
        var members = await new MemberRecordStore(area).ReadUpToAsync(SpmLayout.Hosts);
        return
        [
            .. (await new HostRecordStore(area).ReadAllAsync()).Select(pair => pair.Newest).OfType<HostRecord>()
                .Select(host => (Host: host, Member: members[host.Host - 1].Newest is { } last && last.Generation >= host.Generation
                    ? last : null))
                .Where(one => one.Host.Url.Length > 0 && (one.Member is null || !supports(one.Member))),
        ];
    }
}
