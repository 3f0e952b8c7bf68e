namespace OvirtSpm.Walk.Hosts;

/// <summary>The real components that <c>--layout</c> puts below and above the nodes. The default layout has none of them.</summary>
[Flags]
enum Platform
{
    Plain = 0,

    /// <summary>The LUNs are block devices, and volumes are activated as device-mapper maps.</summary>
    Mapped = 1,

    /// <summary>The second domain is on the kernel's NFS server.</summary>
    Nfs = 2,

    /// <summary>libvirtd runs the guests, with the product's hook.</summary>
    Libvirt = 4,
}
