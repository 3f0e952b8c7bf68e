namespace OvirtSpm.Coordination.Hosts;

/// <summary>R20: host ids that only offline verbs use, and the names they go by. Joining with them takes seconds, whatever the pool's io timeout.</summary>
static class OfflineHostIds
{
    public const int First = 240;
    public const int Last = 249;

    const string NamePrefix = "offline-";

    public static string Name(int hostId) => $"{NamePrefix}{hostId}";

    /// <param name="leaseName">As it stands in the host id's sector; null when that was not read: no node has such an id, so the id decides.</param>
    public static bool IsOffline(int hostId, string? leaseName) =>
        hostId is >= First and <= Last
        && (leaseName is null || leaseName.StartsWith($"{NamePrefix}{hostId}.", StringComparison.Ordinal));
}
