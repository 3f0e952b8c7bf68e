namespace OvirtSpm.Coordination.Hosts;

/// <summary>
/// R20: the host ids reserved for offline commands, and their lease names. Joining with one takes seconds, regardless of the pool's I/O
/// timeout.
/// </summary>
static class OfflineHostIds
{
    public const int First = 240;
    public const int Last = 249;

    const string NamePrefix = "offline-";

    public static string Name(int hostId) => $"{NamePrefix}{hostId}";

    /// <param name="leaseName">
    /// The name in the host id's sector, or null if it was not read. The id alone then decides, because nodes never use these ids.
    /// </param>
    public static bool IsOffline(int hostId, string? leaseName) =>
        hostId is >= First and <= Last
        && (leaseName is null || leaseName.StartsWith($"{NamePrefix}{hostId}.", StringComparison.Ordinal));
}
