namespace OvirtSpm.Contracts;

/// <summary>Gets a domain's space, timeouts and devices.</summary>
public sealed record GetDomainRequest : IVolumeGroupRequest<DomainReply>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>Checks the domain's on-disk structures for damage.</summary>
public sealed record CheckDomainRequest : IVolumeGroupRequest<CheckReport>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>A domain. Sizes are bytes.</summary>
/// <param name="Lun">The path of the domain's first device, or of its directory, on the responding host.</param>
/// <param name="Adopted">
/// The domain has the <c>spm</c> volume. False for an oVirt domain that has not been adopted, which is read-only.
/// </param>
/// <param name="FailoverBoundSeconds">The upper bound on the time from an SPM's crash until another host takes over.</param>
/// <param name="Kind">
/// <c>block</c>: a volume group on LUNs · <c>file</c>: a directory, which has no volume group, extents or seqno · <c>btrfs</c>,
/// <c>thin</c>: local storage, which has no timeouts either.
/// </param>
/// <param name="Devices">The domain's devices, except the first.</param>
/// <param name="Larger">Devices that have room for more extents than the domain uses.</param>
/// <param name="DeposedHostId">Set while the SPM is interim: the former SPM, which may still write.</param>
/// <param name="HasOpenTerm">The last SPM that was not interim has enabled quick takeover for its term.</param>
/// <param name="FreeSlots">How many more volumes fit; null where there is no limit.</param>
public sealed record DomainReply(
    string Domain, string Lun, string VolumeGroupUuid, long LunBytes, long TotalBytes, long FreeBytes, long ExtentSizeBytes, int SectorSize,
    int IoTimeoutSeconds, int WatchdogTimeoutSeconds, ulong Epoch, uint Seqno, bool UsableByOvirt, int Version, bool Adopted, SpaceReply Space,
    string? Description = null, double FailoverBoundSeconds = 0, IReadOnlyList<DomainDeviceReply>? Devices = null, IReadOnlyList<DomainDeviceReply>? Larger = null,
    string Kind = "block", int? DeposedHostId = null, bool HasOpenTerm = false, int? FreeSlots = null);

/// <param name="Bytes">
/// The total size of the device's extents. In the list of enlarged devices, the additional space that a resize would provide.
/// </param>
/// <param name="Seen">The responding host can see the device.</param>
/// <param name="Draining">The device is being drained, so no space is allocated from it.</param>
public sealed record DomainDeviceReply(
    string Path, long Bytes, bool Seen = true, string? PvUuid = null, long? UsedBytes = null, bool Draining = false);

/// <param name="Ok">Nothing is damaged.</param>
public sealed record CheckReport(bool Ok, IReadOnlyList<Finding> Findings);

/// <param name="Place">The object that was checked, such as <c>metadata</c>, <c>leases</c> or <c>volume</c>.</param>
public sealed record Finding(bool Ok, string Place, string Text)
{
    /// <summary>Set for something that needs attention, but does not fail the check.</summary>
    public bool? IsNote { get; init; }

    public static Finding Note(string place, string text) => new(true, place, text) { IsNote = true };

    public static Finding Fine(string place, string text) => new(true, place, text);

    public static Finding Wrong(string place, string text) => new(false, place, text);
}

/// <summary>The kinds of domain on a host's local storage.</summary>
static class LocalDomain
{
    public const string Btrfs = "btrfs", Thin = "thin";

    public const string NoChains =
        "on local storage a snapshot is a separate volume. Take one with 'spm volume create --parent DISK', "
            + "or back the disk up with 'spm volume export'; the guest can keep running. To go back, give the guest that volume.";

    public const string NotMoved = "volumes on local storage share blocks with each other, "
        + "so they can be copied but not moved: use 'spm volume create --from', or 'spm volume export' and then 'spm volume import'.";

    public static bool Is(string kind) => kind is Btrfs or Thin;
}

/// <summary>One of the domains of a host.</summary>
/// <param name="Home">True for the home domain, whose tokens are valid for all domains and which serves the routes that name none.</param>
public sealed record DomainEntry(string Name, bool Home);
