namespace OvirtSpm.VolumeOps.Images;

/// <summary>The location and format of one volume of a chain, as the image tools need them.</summary>
/// <param name="Format">Declared by the slot, never probed: a guest can write any header into a raw disk.</param>
/// <param name="SizeBytes">
/// The usable length: the virtual size of a raw volume. For qcow2, it is the allocation on a LUN, and only an upper bound for a file.
/// </param>
/// <param name="HasParent">The slot records a parent. Only then may a qcow2 header name a backing file.</param>
sealed record ImageLayer(string Volume, VolumeFormat Format, long SizeBytes, IReadOnlyList<SegmentReply> Segments, bool HasParent)
{
    /// <summary>For a raw volume that is only read: its data and zero runs, ordered and contiguous; null if unknown.</summary>
    public IReadOnlyList<DiskRun>? Runs { get; init; }

    /// <summary>For a new volume: whatever has not been written reads as zeros. This is never true of a raw volume on a LUN.</summary>
    public bool IsBlank { get; init; }

    /// <summary>For a raw file that is not preallocated: a merge punches holes where the guest has trimmed.</summary>
    public bool PunchesHoles { get; init; }

    /// <summary>For a clone in a file: it may share blocks with the files of its source.</summary>
    public bool MayShare { get; init; }

    /// <summary>For a new qcow2 volume: the virtual size of the image that is to be written.</summary>
    public long CapacityBytes { get; init; }

    /// <summary>In a file domain: the volume's file, relative to the domain's directory.</summary>
    public string? Path { get; init; }

    /// <returns>A layer without segments.</returns>
    public static ImageLayer Of(DelegatedLayer layer) =>
        new(layer.Volume, layer.IsRaw ? VolumeFormat.Raw : VolumeFormat.Cow, layer.SizeBytes, [], layer.HasParent)
        {
            IsBlank = layer.IsBlank, CapacityBytes = layer.CapacityBytes, Path = layer.Path,
        };

    public DelegatedLayer Describe() => new(Volume, Format == VolumeFormat.Raw, SizeBytes, HasParent, IsBlank, CapacityBytes, Path);
}
