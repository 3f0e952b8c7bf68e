namespace OvirtSpm.Walk.Hosts;

/// <summary>The settings that a seed selects for a whole walk.</summary>
/// <param name="SpareKind">Of the second domain; the first is always on LUNs.</param>
/// <param name="LongOutages">Whether a failure may outlast the leases.</param>
/// <param name="FailsSpm">Whether each step has a failure, and each failure strikes the SPM of the first domain.</param>
/// <param name="ReducesSnapshots">Whether snapshots must return their unused extents, which 1.1.0 does not do.</param>
sealed record Layout(string SpareKind, string Takeover, string Messages, bool Discards, bool LongOutages, bool Subclusters, bool FailsSpm,
    bool IoThreads, bool ReducesSnapshots, Platform Platform)
{
    public bool Has(Platform part) => Platform.HasFlag(part);
}
