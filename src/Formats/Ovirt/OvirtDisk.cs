using System.Xml.Linq;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Formats.Ovirt;

/// <summary>One disk of an <see cref="OvirtVm"/>. The OVF has a <c>Disk</c> element and a hardware item for each of its volumes.</summary>
public sealed class OvirtDisk
{
    internal OvirtDisk(XElement[] volumes, XElement[] items, string activeSnapshot, string storageType)
    {
        // The parentRef attribute is unreliable, so the items tell which volume has no child.
        var parents = items.Select(item => item.Field("Parent")).ToHashSet();
        Element = volumes.MaxBy(one => (one.Field("vm_snapshot_id") == activeSnapshot, !parents.Contains($"{VolumeOf(one)}")))!;
        Item = items.MaxBy(item => item.Field("HostResource") == Element.Field("fileRef"));
        StorageType = Element.Field("lun_id") != "" ? "LUN" : storageType == "" ? "IMAGE" : storageType;
        Image = Uuid(Element.Field("fileRef").Split('/')[0]);
        SnapshotIds = volumes.DistinctBy(VolumeOf).ToDictionary(VolumeOf, one => one.Field("vm_snapshot_id"));
        Domain = Guid.TryParse(Item.Field("StorageId"), out var domain) ? domain : null;
        var isInSnapshotsOnly = activeSnapshot != "" && IsImage && !IsShareable && Item.Field("Type") == ""
            && Element.Field("vm_snapshot_id") != activeSnapshot;
        // An item with a SnapshotId is another VM's snapshot, which a backup program has attached.
        IsPlugged = OvirtVm.IsPlugged(Item) && Element.Flag("plugged") != false && Item.Field("SnapshotId") == "" && !isInSnapshotsOnly;
    }

    /// <summary>The <c>Disk</c> element of the active volume.</summary>
    public XElement Element { get; }

    /// <summary>Null for a direct LUN.</summary>
    public XElement? Item { get; }

    public Guid Image { get; }

    /// <summary>The active volume when the OVF was written.</summary>
    public Guid Top => VolumeOf(Element);

    /// <summary>The id of the VM's snapshot that each volume belongs to.</summary>
    public IReadOnlyDictionary<Guid, string> SnapshotIds { get; }

    public Guid? Domain { get; }

    /// <summary><c>IMAGE</c>, <c>LUN</c>, <c>CINDER</c> or <c>MANAGED_BLOCK_STORAGE</c>.</summary>
    public string StorageType { get; }

    public bool IsImage => StorageType == "IMAGE";

    public bool IsPlugged { get; }

    public bool IsShareable => Element.Flag("shareable") == true;

    public bool IsReadOnly => Element.Flag("read-only") == true || Item.Flag("IsReadOnly") == true;

    public string Alias => new[] { Element.Field("disk-alias"), Item.Field("Caption") }.FirstOrDefault(name => name != "", $"{Image}"[..8]);

    private static Guid VolumeOf(XElement disk) => Uuid(disk.Field("fileRef").Split('/')[^1]);

    private static Guid Uuid(string text) =>
        Guid.TryParse(text, out var uuid) ? uuid : throw new InvalidDataException("the fileRef of a disk is not IMAGE/VOLUME");
}
