namespace OvirtSpm.Coordination.Hosts;

/// <summary>R41: what a program can do in a shared domain, from the version that its host record or status shows.</summary>
static class Builds
{
    /// <summary>The only earlier release that shares a pool with this one.</summary>
    public static Version Previous { get; } = new(1, 5, 0);

    public static string UpgradeAdvice => $"Upgrade all hosts to {Previous} first, or stop all their nodes";

    /// <returns>The highest pool version that the program knows; 0 if it is too old to share a pool with this one.</returns>
    public static int PoolVersionOf(string? build)
    {
        if (!Version.TryParse(NameOf(build), out var release) || release < Previous)
        {
            return 0;
        }
        return release >= new Version(1, 6, 0) ? Superblock.ThirdVersion : Superblock.SecondVersion;
    }

    /// <summary>The release's number, without the commit.</summary>
    public static string NameOf(string? build) => build is null or "" ? "an unknown version" : build.Split('+', '-')[0];

    /// <summary>Whether a host record is that of a node. Offline commands have no address.</summary>
    public static bool IsMember(HostRecord record) => record.Url.Length > 0;

    /// <summary>Whether a host id's records show a member that is not upgraded, or are too damaged to rule that out.</summary>
    public static bool HoldsVersionBack(HostRecordPair records)
    {
        if (records.Newest is { } record)
        {
            return IsMember(record) && PoolVersionOf(record.Build) < Superblock.NewestVersion;
        }
        return records.Reading(0) is HostRecordReading.Unreadable && !OfflineHostIds.IsOffline(records.Host, leaseName: null);
    }
}
