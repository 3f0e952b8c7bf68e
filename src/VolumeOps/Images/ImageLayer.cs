namespace OvirtSpm.VolumeOps.Images;

/// <summary>One volume of a chain as work on its content needs it: where its bytes are, and how they are laid out.</summary>
/// <param name="Format">Declared by the slot, never probed: a guest can write any header into a raw disk.</param>
/// <param name="SizeBytes">How much of the extents counts: all of a cow volume, the disk of a raw one.</param>
/// <param name="HasParent">By the slot. Only then may the header of a cow volume name an image below it.</param>
sealed record ImageLayer(string Volume, VolumeFormat Format, long SizeBytes, IReadOnlyList<SegmentReply> Segments, bool HasParent)
{
    /// <summary>Of a raw volume that is only read: where it has data, in order and without gaps; null where nobody knows.</summary>
    public IReadOnlyList<DiskRun>? Runs { get; init; }
}
