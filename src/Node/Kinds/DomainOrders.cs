using OvirtSpm.Node.Offline;

namespace OvirtSpm.Node.Kinds;

/// <summary>The options of <c>spm domain create</c>.</summary>
/// <param name="Typed">The names of the options that the user specified; the others have their defaults.</param>
sealed record NewDomain(
    Guid Uuid, string Description, int IoTimeoutSeconds, int WatchdogTimeoutSeconds, string ExtentSize, bool Wipe, bool Wait,
    bool OneHost, string? Homes, IReadOnlySet<string> Typed)
{
    public bool IsQuickTakeover { get; init; }

    /// <summary>Stock lvm2 refuses to change the volume group.</summary>
    public bool IsGuarded { get; init; }

    /// <summary>R41: a further domain begins at the pool version of the previous release, and rises after the main one.</summary>
    public bool IsFurther { get; init; }

    public int PoolVersion => IsFurther ? Superblock.SecondVersion : Superblock.NewestVersion;

    /// <summary>The lease time from which <see cref="IoTimeoutSeconds"/> was derived; null if it was not.</summary>
    public int? LeaseSeconds { get; private init; }

    /// <summary>Derives the I/O timeout from an NFS server's lease time, unless the user has chosen it.</summary>
    public NewDomain WithLease(int? seconds) => seconds is { } lease && !Typed.Contains("--io-timeout")
        ? this with { IoTimeoutSeconds = LeaseTiming.IoSecondsForNfs(lease), LeaseSeconds = lease } : this;

    /// <summary>The domain that <c>spm init</c> and <c>spm domain attach --create</c> create.</summary>
    /// <param name="takeover">The takeover mode on a LUN; null for quick.</param>
    /// <param name="watchdogSeconds">Null for the default of the kind.</param>
    public static NewDomain ForSite(IStorageKind kind, int ioSeconds, int? watchdogSeconds, string? takeover = null) => new(
        Guid.NewGuid(), "", ioSeconds, watchdogSeconds ?? 60, "128M", Wipe: false, Wait: false, OneHost: false, Homes: null,
        new HashSet<string>(watchdogSeconds is null ? [] : ["--watchdog-timeout"]))
    {
        IsQuickTakeover = kind.Name == "block" && takeover != "proven", IsGuarded = kind.Name == "block",
    };
}

/// <summary>The options of <c>spm domain adopt</c>.</summary>
/// <param name="HasWatchdogTimeout">The user specified the watchdog timeout.</param>
/// <param name="Yes">False: only show what would be done.</param>
sealed record Adoption(AdoptionOptions Options, bool HasWatchdogTimeout, string? PoolSize, bool Yes, bool Json)
{
    public void RefusePoolSize()
    {
        if (PoolSize is not null)
        {
            throw Refusal.Unsupported("--pool-size applies only to a volume group of this host (--domain vg:NAME). Omit it.");
        }
    }
}

/// <summary>The options of <c>spm domain release</c>.</summary>
/// <param name="Force">Release the domain even if oVirt's VM definitions do not match its disks.</param>
sealed record Release(bool Yes, bool Wait, bool Force = false);
