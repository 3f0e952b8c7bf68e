using System.Collections.Immutable;
using OvirtSpm.LvmMetadata.Edit;

namespace OvirtSpm.LvmMetadata.Model;

/// <summary>An immutable logical volume. Its original metadata text is kept, and written back unchanged.</summary>
public sealed class LogicalVolume
{
    internal LogicalVolume(string name, LvmUuid uuid, ImmutableArray<LvSegment> segments, LogicalVolumeText text)
    {
        Name = name;
        Uuid = uuid;
        Segments = segments;
        Text = text;
        long extents = 0;
        var linear = true;
        foreach (var segment in segments)
        {
            extents += segment.ExtentCount;
            linear &= segment.IsLinear;
        }
        ExtentCount = extents;
        IsLinear = linear && segments.Length > 0;
    }

    public string Name { get; }

    public LvmUuid Uuid { get; }

    /// <summary>In ascending order of <see cref="LvSegment.StartExtent"/>, without a gap.</summary>
    public ImmutableArray<LvSegment> Segments { get; }

    public long ExtentCount { get; }

    public required long SizeBytes { get; init; }

    public required ImmutableArray<string> Tags { get; init; }

    public required ImmutableArray<string> Status { get; init; }

    public required ImmutableArray<string> Flags { get; init; }

    /// <summary>Null if the metadata does not record it.</summary>
    public DateTimeOffset? CreationTime { get; init; }

    /// <summary>Null if the metadata does not record it.</summary>
    public string? CreationHost { get; init; }

    /// <summary>Every segment is one contiguous run on a physical volume.</summary>
    public bool IsLinear { get; }

    /// <summary>The extents of a linear volume, in the volume's order.</summary>
    public IEnumerable<ExtentRun> Runs =>
        Segments.Select(segment => new ExtentRun(segment.Areas[0].PvIndex, segment.Areas[0].StartExtent, segment.ExtentCount));

    /// <summary>False for lvm2's internal volumes.</summary>
    public bool IsVisible => Status.Contains("VISIBLE");

    /// <summary>Why ovirt-spm cannot change this volume; null if it can. Its text is preserved either way.</summary>
    public string? EditRefusal { get; init; }

    /// <summary>The volume's exact metadata text and its position in the group.</summary>
    internal LogicalVolumeText Text { get; }

    /// <summary>Returns a copy with a different text or edit refusal.</summary>
    internal LogicalVolume With(LogicalVolumeText? text = null, string? refusal = null) => new(Name, Uuid, Segments, text ?? Text)
    {
        SizeBytes = SizeBytes,
        Tags = Tags,
        Status = Status,
        Flags = Flags,
        CreationTime = CreationTime,
        CreationHost = CreationHost,
        EditRefusal = refusal ?? EditRefusal,
    };

    public override string ToString() => $"{Name} ({ExtentCount} extents)";
}
