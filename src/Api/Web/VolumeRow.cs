namespace OvirtSpm.Api.Web;

/// <summary>
/// A disk's top volume in the web UI. Default values are omitted, because there can be thousands of rows. Sizes are in bytes.
/// </summary>
/// <param name="Size">The virtual size.</param>
/// <param name="State">The volume's state; null if it is ready.</param>
/// <param name="Id">The disk's id. Requests name the disk by it, because the top volume changes with each snapshot.</param>
sealed record VolumeRow(
    string? Alias, long Size, long Allocated, long Maximum, string Format, string? Role, string? State, IReadOnlyList<string>? On,
    IReadOnlyList<string>? Problems, IReadOnlyList<SnapshotRow>? Snapshots, bool? Protected, string? Id, string Image)
{
    public static VolumeRow Of(DiskSummary disk)
    {
        var top = disk.Top;
        return new(
            top.Alias, top.VirtualSizeBytes, top.AllocatedBytes, top.MaximumBytes, top.Format, top.Role == "leaf" ? null : top.Role,
            top.State == "ready" ? null : top.State, OrNull(disk.Hosts), OrNull(disk.Problems),
            OrNull([.. disk.Snapshots.Select(one => new SnapshotRow(
                one.Volume, DiskSummary.SnapshotName(one), one.VirtualSizeBytes, one.AllocatedBytes, one.TakenUnixSeconds))]),
            top.Protected, top.Part == VolumePart.Top ? top.Disk : null, top.Image);
    }

    static IReadOnlyList<T>? OrNull<T>(IReadOnlyList<T> items) => items.Count > 0 ? items : null;
}

/// <param name="Taken">A Unix time; null if the snapshot has none.</param>
sealed record SnapshotRow(string Uuid, string Name, long Size, long Allocated, long? Taken);
