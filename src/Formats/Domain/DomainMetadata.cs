using System.Collections.Immutable;

namespace OvirtSpm.Formats.Domain;

/// <summary>
/// A domain's metadata: the <c>MDT_</c> tags of a block domain, or the metadata file of a file domain. Version 4 is read-only.
/// </summary>
/// <remarks>
/// Keys written: VERSION, SDUUID, TYPE, CLASS, ROLE, DESCRIPTION, POOL_UUID, LOCKPOLICY, LOCKRENEWALINTERVALSEC, LEASETIMESEC,
/// IOOPTIMEOUTSEC, LEASERETRIES, VGUUID, PV0…, ALIGNMENT, BLOCK_SIZE and the checksum. A key this type does not know survives in <see cref="Others"/>.
/// Version 4 has LOGBLKSIZE and PHYBLKSIZE (kept in <see cref="Others"/>) instead of ALIGNMENT and BLOCK_SIZE.
/// The four lease numbers are historic: nothing reads them, oVirt writes them and so do we.
/// </remarks>
public sealed record DomainMetadata
{
    /// <summary>The domain format version: 5, or 4 for a read-only domain.</summary>
    public int Version { get; init; } = DomainLimits.Version;

    public required Guid Domain { get; init; }

    /// <summary>FCP or ISCSI; NFS, POSIXFS or LOCALFS for a file domain.</summary>
    public string Type { get; init; } = "FCP";

    /// <summary>Data, Iso or Backup.</summary>
    public string Class { get; init; } = "Data";

    /// <summary>Regular or Master.</summary>
    public string Role { get; init; } = "Regular";

    public string Description { get; init; } = "";

    /// <summary>The pool the domain is attached to; null when it is attached to none.</summary>
    public Guid? Pool { get; init; }

    /// <summary>The volume group's LVM UUID, with hyphens; empty for a file domain.</summary>
    public required string VolumeGroupUuid { get; init; }

    public EquatableList<PhysicalVolumeEntry> PhysicalVolumes { get; init; } = [];

    public long AlignmentBytes { get; init; } = DomainLimits.AlignmentBytes;

    /// <summary>The sector size: 512 or 4096. oVirt cannot use a block domain with 4096.</summary>
    public int BlockSize { get; init; } = 512;

    public string LockPolicy { get; init; } = "";

    public int LockRenewalIntervalSeconds { get; init; } = 5;

    public int LeaseTimeSeconds { get; init; } = 60;

    public int IoOperationTimeoutSeconds { get; init; } = 10;

    public int LeaseRetries { get; init; } = 3;

    /// <summary>Unknown keys and their values, which are written back unchanged.</summary>
    public EquatableList<KeyValuePair<string, string>> Others { get; init; } = [];

    /// <returns>Why this metadata cannot be written, or null if it can. Check it before calling <see cref="ToTags"/>.</returns>
    public string? Problem() =>
        Description.Length > DomainLimits.MaximumDescriptionCharacters
            ? $"the description has {Description.Length} characters, but at most {DomainLimits.MaximumDescriptionCharacters} are " +
              "allowed; shorten it"
        : Description.Any(char.IsControl) || Description.Trim() != Description
            ? "the description has control characters, or leading or trailing blanks; remove them"
        : BlockSize is not (512 or 4096) ? $"sectors of {BlockSize} bytes are not supported, only 512 and 4096"
        : PhysicalVolumes.FirstOrDefault(entry => !PhysicalVolumeEntry.TryParse(entry.Format(), out var back) || back != entry) is { } wrong
            ? $"the name '{wrong.Guid}' or uuid of a physical volume is empty or contains a comma"
        : null;

    /// <returns>The <c>MDT_</c> tags sorted by key, followed by the checksum tag. The state tag is not included.</returns>
    public ImmutableArray<string> ToTags() => DomainMetadataText.ToTags(this);

    /// <summary>Formats the metadata for a file domain: <c>KEY=VALUE</c> lines, with the checksum last.</summary>
    public string ToLines() => DomainMetadataText.ToLines(this);

    /// <param name="lines">The lines of <c>dom_md/metadata</c>.</param>
    /// <inheritdoc cref="TryParse(IEnumerable{string}, out DomainMetadata?, out string)"/>
    public static DomainError TryParseLines(IEnumerable<string> lines, out DomainMetadata? metadata, out string where) =>
        DomainMetadataText.TryParseLines(lines, out metadata, out where);

    /// <param name="tags">All tags of the volume group. Those without the <c>MDT_</c> prefix are ignored.</param>
    /// <param name="metadata">Null unless the result is <see cref="DomainError.None"/>.</param>
    /// <param name="where">The key or tag the error is about.</param>
    public static DomainError TryParse(IEnumerable<string> tags, out DomainMetadata? metadata, out string where) =>
        DomainMetadataText.TryParse(tags, out metadata, out where);
}
