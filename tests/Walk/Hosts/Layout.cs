namespace OvirtSpm.Walk.Hosts;

/// <summary>The settings that a seed selects for a whole walk.</summary>
/// <param name="SpareKind">Of the second domain; the first is always on LUNs.</param>
/// <param name="LongOutages">Whether a failure may outlast the leases.</param>
/// <param name="FailsSpm">Whether each step has a failure, and each failure strikes the SPM of the first domain.</param>
/// <param name="ReducesSnapshots">Whether snapshots must return their unused extents, which 1.1.0 does not do.</param>
sealed record Layout(string SpareKind, string Takeover, string Messages, bool Discards, bool LongOutages, bool Subclusters, bool FailsSpm,
    bool IoThreads, bool ReducesSnapshots, Platform Platform)
{
    public int Hosts { get; init; } = 3;

    /// <summary>Without a second domain, the hosts need no gateway.</summary>
    public bool HasSpare { get; init; } = true;

    public int IoTimeoutSeconds { get; init; } = 2;

    /// <summary>Of each request to a LUN.</summary>
    public int LatencyMilliseconds { get; init; }

    public bool Has(Platform part) => Platform.HasFlag(part);
}
