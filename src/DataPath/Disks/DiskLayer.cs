namespace OvirtSpm.DataPath.Disks;

/// <summary>One volume of a disk, as a guest opens it.</summary>
/// <param name="Path">The node's socket, the block device, or the file.</param>
sealed record DiskLayer(Guid Volume, string Path, bool IsDevice, bool IsRaw, bool ReadOnly)
{
    /// <summary>The path is that of a regular file.</summary>
    public bool IsFile { get; init; }

    public bool IsSocket => !IsFile && !IsDevice;
}
