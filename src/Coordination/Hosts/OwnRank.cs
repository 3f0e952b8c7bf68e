namespace OvirtSpm.Coordination.Hosts;

/// <summary>This host's place among the candidates that may be alive. It is counted again only now and then.</summary>
sealed class OwnRank(Membership membership, TimeProvider clock)
{
    static readonly TimeSpan Lasts = TimeSpan.FromSeconds(10);

    (int Rank, long At)? counted;

    public int Value
    {
        get
        {
            if (counted is not { } last || clock.GetElapsedTime(last.At) >= Lasts)
            {
                counted = last = (Count(), clock.GetTimestamp());
            }
            return last.Rank;
        }
    }

    int Count()
    {
        var records = (membership.Keeper?.Hosts.Snapshot() ?? []).Where(host => host.State is HostState.Live or HostState.Unknown)
            .Select(host => membership.RecordOf(host.Id, host.Generation)).OfType<HostRecord>();
        return Candidate.Own(membership).RankAmong(records.Where(record => record.Host != membership.Identity.HostId).Select(Candidate.Of));
    }
}
