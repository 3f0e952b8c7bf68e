namespace OvirtSpm.LvmMetadata.Store;

/// <summary>How large a group's text may become, and which changes may use the last of that room.</summary>
/// <param name="LimitBytes">The largest text that fits into every copy (R4).</param>
public readonly record struct MetadataRoom(long LimitBytes)
{
    /// <summary>
    /// The limit for guests' extends. The rest is for the tags of takeovers and deletions, without which no room is freed.
    /// </summary>
    public long GuestBytes => LimitBytes - Math.Min(4096, LimitBytes / 200);

    /// <summary>The limit for all other allocations.</summary>
    public long CommonBytes => LimitBytes - (LimitBytes / 100);

    public static MetadataRoom Of(IReadOnlyList<IPvArea> pvs, VolumeGroupRead read) => Of(MetadataCopy.From(pvs, read));

    internal static MetadataRoom Of(List<MetadataCopy> copies) => new(copies.Min(copy => (long?)copy.Ring.MaxTextBytes) ?? 0);
}
