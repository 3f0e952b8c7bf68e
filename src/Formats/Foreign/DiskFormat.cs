namespace OvirtSpm.Formats.Foreign;

/// <summary>
/// The format of an external disk image. The user declares it; it is never probed, because a guest can write any header to a raw disk.
/// </summary>
public enum DiskFormat
{
    Raw,
    Qcow2,

    /// <summary>VHD, which QEMU calls vpc.</summary>
    Vpc,
    Vmdk,
}
