namespace OvirtSpm.Api.Web;

/// <summary>
/// A disk's top volume in the web UI. Default values are omitted, because there can be thousands of rows. Sizes are in bytes.
/// </summary>
/// <param name="Size">The virtual size.</param>
/// <param name="State">The volume's state; null if it is ready.</param>
sealed record VolumeRow(
    string? Alias, long Size, long Allocated, long Maximum, string Format, string? Role, string? State, IReadOnlyList<string>? On,
    IReadOnlyList<string>? Problems, IReadOnlyList<SnapshotRow>? Snapshots, bool? Protected)
{
    public static VolumeRow Of(DiskSummary disk)
    {
        var top = disk.Top;
        return new(
            top.Alias, top.VirtualSizeBytes, top.AllocatedBytes, top.MaximumBytes, top.Format, top.Role == "leaf" ? null : top.Role,
            top.State == "ready" ? null : top.State, OrNull(disk.Hosts), OrNull(disk.Problems),
            OrNull([.. disk.Snapshots.Select(one =>
                new SnapshotRow(one.Volume, DiskSummary.SnapshotName(one), one.VirtualSizeBytes, one.AllocatedBytes))]), top.Protected);
    }

    static IReadOnlyList<T>? OrNull<T>(IReadOnlyList<T> items) => items.Count > 0 ? items : null;
}

sealed record SnapshotRow(string Uuid, string Name, long Size, long Allocated);
