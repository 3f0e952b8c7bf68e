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

    /// <summary>An offline command is no host of the pool, so users see its host id only while it has the SPM lease.</summary>
    public static bool IsListed(HostReply host) =>
        host.Role == "spm" || host.HostId is < First or > Last || !host.Name.StartsWith(Name(host.HostId), StringComparison.Ordinal);

    /// <param name="leaseName">
    /// The name in the host id's sector, or null if it was not read. The id alone then decides, because nodes never use these ids.
    /// </param>
    public static bool IsOffline(int hostId, string? leaseName) =>
        hostId is >= First and <= Last
        && (leaseName is null || leaseName.StartsWith($"{NamePrefix}{hostId}.", StringComparison.Ordinal));
}
