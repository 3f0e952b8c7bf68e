namespace OvirtSpm.Coordination.Hosts;

/// <summary>A host's place in the order in which hosts campaign, and in which they take on the probes of the whole pool.</summary>
/// <param name="MayLead">The host is not in maintenance.</param>
readonly record struct Candidate(int Host, int Preference, bool MayLead)
{
    /// <summary>The number of first places. Only these hosts watch the pool closely enough to become its SPM at once.</summary>
    public const int Leading = 16;

    /// <summary>
    /// Adjacent host ids often share a rack. Steps of the golden ratio, modulo a prime above all ids, spread the first places evenly.
    /// </summary>
    public int Scattered => Host * 149 % 241;

    public static Candidate Of(HostRecord record) => new(record.Host, record.Preference, !record.Maintenance);

    public static Candidate Own(Membership membership) =>
        new(membership.Identity.HostId, membership.Preferences.Preference, !membership.Preferences.Maintenance);

    /// <summary>The number of hosts that come before this one.</summary>
    public int RankAmong(IEnumerable<Candidate> others) => others.Count(IsBehind);

    bool IsBehind(Candidate other) => (other.MayLead, other.Preference, other.Scattered).CompareTo((MayLead, Preference, Scattered)) > 0;
}
