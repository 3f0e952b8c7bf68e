namespace OvirtSpm.Storage.Block.Domain;

/// <summary>The settings of a new domain.</summary>
/// <param name="ExtentSizeBytes">oVirt requires 128 MiB. Smaller sizes work only with ovirt-spm, and are for tests and benchmarks.</param>
/// <param name="Wipe">Overwrite whatever is on the LUN, unless hosts use it.</param>
/// <param name="Wait">When wiping, wait until hosts that have stopped renewing are proven dead.</param>
sealed record DomainOptions(
    Guid Domain,
    string Description = "",
    int IoTimeoutSeconds = 10,
    int WatchdogTimeoutSeconds = 60,
    long ExtentSizeBytes = DomainLimits.ExtentBytes,
    bool Wipe = false,
    bool Wait = false)
{
    /// <summary>The paths of the additional devices.</summary>
    public IReadOnlyList<string> Others { get; init; } = [];

    public bool IsQuickTakeover { get; init; }

    /// <summary>See <see cref="DomainGuard"/>.</summary>
    public bool IsGuarded { get; init; }

    public int PoolVersion { get; init; } = Superblock.NewestVersion;

    /// <summary>The size of each metadata area. Tests reduce it, for example so that the ring buffer wraps.</summary>
    public long MetadataAreaBytes { get; init; } = DomainLimits.MetadataAreaBytes;
}
