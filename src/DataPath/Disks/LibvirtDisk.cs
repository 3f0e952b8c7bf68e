using System.Xml.Linq;

namespace OvirtSpm.DataPath.Disks;

/// <summary>A disk as an element of libvirt's domain XML.</summary>
/// <remarks>
/// Source: formatdomain.html and domaincommon.rng of libvirt. An empty <c>backingStore</c> says that nothing is below an image, whatever its
/// header names. Libvirt 9.0 ignores <c>reconnect</c>.
/// </remarks>
static class LibvirtDisk
{
    /// <summary>An XML comment for the user who pastes the element. XML forbids two consecutive hyphens inside it.</summary>
    public const string MonitorAdvice = """
        <!-- This element is for a guest that you manage by hand. After 'spm guest attach' instead, libvirt needs no further commands.
             The node needs a QMP socket of its own to extend disks early, and for snapshots, merges, resizes, moves and backups
             of the running guest. Put this into <domain>, with the guest's name for NAME, and give the path to 'spm guest watch':
               <commandline xmlns="http://libvirt.org/schemas/domain/qemu/1.0">
                 <arg value="-qmp"/><arg value="unix:/var/lib/libvirt/qemu/NAME.spm,server=on,wait=off"/>
               </commandline>
             With AppArmor, add these rules to /etc/apparmor.d/local/abstractions/libvirt-qemu, or the guest does not start:
               /var/lib/libvirt/qemu/*.spm{,.nbd} rw,
               /run/spm/**.sock rw,
             Without the socket a disk grows only when a write waits at its end, and nobody continues a guest that paused. -->
        """;

    /// <param name="disk">The disk's layers, top first.</param>
    public static string Xml(IReadOnlyList<DiskLayer> disk) => Element(disk).ToString().ReplaceLineEndings("\n");

    /// <inheritdoc cref="Xml"/>
    public static XElement Element(IReadOnlyList<DiskLayer> disk) =>
        new(
            "disk", new XAttribute("type", TypeOf(disk[0])), new XAttribute("device", "disk"),
            new XElement(
                "driver", new XAttribute("name", "qemu"), new XAttribute("type", FormatOf(disk[0])),
                disk[0].IsSocket ? null : new XAttribute("cache", "none"),
                disk[0].UsesNativeAio ? new XAttribute("io", "native") : null,
                disk[0].ReadOnly ? null : new XAttribute("discard", "unmap"),
                new XAttribute("error_policy", "stop"), new XAttribute("rerror_policy", "stop"), CacheOf(disk[0])),
            SourceOf(disk[0]), Below(disk, 1), new XElement("target", new XAttribute("dev", "vda"), new XAttribute("bus", "virtio")),
            disk[0].ReadOnly ? new XElement("readonly") : null);

    /// <summary>One volume as the target of a snapshot or a copy.</summary>
    public static XElement Target(DiskLayer layer) =>
        new("disk", new XAttribute("type", TypeOf(layer)),
            new XElement("driver", new XAttribute("type", FormatOf(layer)), CacheOf(layer)), SourceOf(layer));

    static XElement Below(IReadOnlyList<DiskLayer> disk, int depth) => depth == disk.Count
        ? new XElement("backingStore")
        : new XElement(
            "backingStore", new XAttribute("type", TypeOf(disk[depth])),
            new XElement("format", new XAttribute("type", FormatOf(disk[depth])), CacheOf(disk[depth])),
            SourceOf(disk[depth]), Below(disk, depth + 1));

    static XElement? CacheOf(DiskLayer layer) => layer.L2CacheBytes is { } bytes
        ? new XElement("metadata_cache", new XElement("max_size", new XAttribute("unit", "bytes"), bytes)) : null;

    static XElement SourceOf(DiskLayer layer) => layer.IsFile ? new XElement("source", new XAttribute("file", layer.Path)) : layer.IsDevice
        ? new XElement("source", new XAttribute("dev", layer.Path))
        : new XElement(
            "source", new XAttribute("protocol", "nbd"), new XAttribute("name", layer.Volume),
            new XElement("host", new XAttribute("transport", "unix"), new XAttribute("socket", layer.Path)),
            new XElement("reconnect", new XAttribute("delay", QemuDisk.ReconnectSeconds)));

    public static string TypeOf(DiskLayer layer) => layer.IsFile ? "file" : layer.IsDevice ? "block" : "network";

    public static string FormatOf(DiskLayer layer) => layer.IsRaw ? "raw" : "qcow2";
}
