using System.Collections.Immutable;
using OvirtSpm.LvmMetadata.Edit;

namespace OvirtSpm.LvmMetadata.Model;

/// <summary>A volume group as one text describes it; immutable. Changes go through <see cref="VolumeGroupDraft"/>.</summary>
public sealed class VolumeGroup
{
    /// <summary>The prefix of the tag that records the writer's epoch in every ovirt-spm commit, as in <c>SPM_EPOCH=7</c>.</summary>
    public const string EpochTagPrefix = "SPM_EPOCH=";

    /// <summary>A private key that repeats the epoch. Stock lvm2 drops unknown keys, so a text without it is foreign.</summary>
    public const string TripwireKey = "spm_epoch";

    internal VolumeGroup(VolumeGroupInterior interior)
    {
        Interior = interior;
    }

    public required string Name { get; init; }

    public required LvmUuid Uuid { get; init; }

    public required uint Seqno { get; init; }

    public required long ExtentSizeBytes { get; init; }

    public required ImmutableArray<string> Status { get; init; }

    public required ImmutableArray<string> Flags { get; init; }

    /// <summary>The only system that lvm2 allows to use the group; empty if any host may.</summary>
    public required string SystemId { get; init; }

    public required ImmutableArray<string> Tags { get; init; }

    public required ImmutableArray<PhysicalVolume> PhysicalVolumes { get; init; }

    /// <summary>The volumes, in the order of the metadata text.</summary>
    public required ImmutableArray<LogicalVolume> LogicalVolumes { get; init; }

    /// <summary>The highest epoch in the tags; null if the group has no epoch tag.</summary>
    public required ulong? Epoch { get; init; }

    /// <summary>Whether ovirt-spm wrote this text: <see cref="TripwireKey"/> is present and matches the epoch tag.</summary>
    public required bool HasTripwire { get; init; }

    /// <summary>Why ovirt-spm must not write the group; null if it may.</summary>
    public required string? WriteRefusal { get; init; }

    /// <summary>The last writer's description of its change; empty if none is recorded.</summary>
    public required string Description { get; init; }

    /// <summary>The last writer's host name; empty if none is recorded.</summary>
    public required string WriterHost { get; init; }

    public MetadataVersion Version => new(Epoch ?? 0, Seqno);

    public long TotalExtents
    {
        get
        {
            long total = 0;
            foreach (var pv in PhysicalVolumes)
            {
                total += pv.ExtentCount;
            }
            return total;
        }
    }

    /// <summary>The number of unused extents on allocatable physical volumes.</summary>
    public long FreeExtents => Interior.Free.AllocatableExtents;

    /// <summary>The extents of one physical volume that volumes use.</summary>
    public long UsedExtentsOf(PhysicalVolume pv) =>
        pv.ExtentCount - Interior.Free.Runs.Where(run => run.PvIndex == pv.Index).Sum(run => run.Length);

    /// <summary>The byte of a physical volume at which its last extent ends.</summary>
    public long EndOf(PhysicalVolume pv) => pv.ExtentStartBytes + (pv.ExtentCount * ExtentSizeBytes);

    /// <param name="text">
    /// The on-disk text, with or without its closing NUL. The group references this memory, so it must not change.
    /// </param>
    /// <param name="group">Null when the text is not a volume group that lvm2 would read.</param>
    /// <returns>What is wrong and where, or null.</returns>
    public static string? TryParse(ReadOnlyMemory<byte> text, out VolumeGroup? group) => VolumeGroupParser.Parse(text, out group);

    /// <summary>Finds a volume by name in constant time; null if there is none.</summary>
    public LogicalVolume? Find(string name) => Interior.ByName.Find(name);

    /// <summary>Bytes of the text without its closing NUL.</summary>
    public int TextLength => VolumeGroupText.Length(this);

    /// <summary>Writes the text, without its closing NUL.</summary>
    /// <param name="destination">At least <see cref="TextLength"/> bytes.</param>
    public int WriteText(Span<byte> destination) => VolumeGroupText.Write(this, destination);

    internal VolumeGroupInterior Interior { get; }

    public override string ToString() => $"{Name} (epoch {Epoch?.ToString() ?? "none"}, seqno {Seqno})";
}
