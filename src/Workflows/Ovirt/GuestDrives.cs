using System.Text.RegularExpressions;
using System.Xml.Linq;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Ovirt;
using static OvirtSpm.Workflows.Ovirt.Markup;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>A device from which a guest can boot.</summary>
/// <param name="Kind">Its letter in a boot sequence: C for a disk, D for a CD-ROM, N for a network interface.</param>
sealed record BootDevice(char Kind, XElement? Item, XElement Xml);

/// <summary>The disks and the CD-ROM drive of an imported guest, in the engine's order.</summary>
sealed partial class GuestDrives(VmReview review, DeviceAddresses addresses, bool isQ35)
{
    /// <summary>oVirt's CD-ROM drive is hdc or sdc.</summary>
    const int CdromIndex = 2;

    readonly HashSet<string> targets = [];

    string AtaBus => isQ35 ? "sata" : "ide";

    public List<BootDevice> Build()
    {
        var cdroms = review.Vm!.ItemsOf(OvirtVm.Cdrom).Where(OvirtVm.IsPlugged).Take(1).Select(Cdrom).ToList();
        var disks = review.Vm.Disks.Where(disk => disk.IsPlugged)
            .OrderBy(disk => (disk.Element.Flag("boot") != true, disk.Item.Field("Address") == ""))
            .ThenBy(disk => Digits().Replace(disk.Alias, number => number.Value.PadLeft(20, '0')), StringComparer.OrdinalIgnoreCase)
            .Select(Disk).ToList();
        foreach (var (kind, _, drive) in cdroms.Concat(disks).Where(drive => drive.Xml.Element("address") is null))
        {
            drive.Add(addresses.FreeDrive(drive.Element("target").Field("bus"), kind == 'D' ? CdromIndex : 0));
        }
        return [.. disks, .. cdroms];
    }

    BootDevice Disk(OvirtDisk disk)
    {
        var bus = disk.Element.Field("disk-interface").ToUpperInvariant() switch
        {
            "VIRTIO" => "virtio", "VIRTIO_SCSI" => "scsi", "SATA" => "sata", "IDE" or "" => AtaBus, _ => "",
        };
        review.Problems.AddRange(bus == "" ? [$"disk '{disk.Alias}' has an unknown interface; {VmLimits.ByHand}"] : []);
        // The links in /dev/disk/by-id are derived from the serial.
        return new('C', disk.Item, Tag("disk", With("type", "file"), With("device", "disk"),
            With("model", bus == "virtio" && review.Vm!.NeedsLegacyVirtio ? "virtio-transitional" : null),
            Tag("driver", With("discard", disk.Element.Flag("pass-discard") == true && !disk.IsReadOnly ? "unmap" : "ignore")),
            RegisteredSource.Of(disk.Image), Target(bus, 0), disk.IsReadOnly ? Tag("readonly") : null, Tag("serial", disk.Image),
            bus == "virtio" ? addresses.Pci(disk.Item) : addresses.Drive(disk.Item, bus)));
    }

    BootDevice Cdrom(XElement item) => new('D', item, Tag("disk", With("type", "file"), With("device", "cdrom"),
        review.Iso is { } image ? RegisteredSource.Of(image) : null,
        Target(AtaBus, CdromIndex), Tag("readonly"), addresses.Drive(item, AtaBus)));

    XElement Target(string bus, int first)
    {
        static string Letters(int index) => (index < 26 ? "" : Letters(index / 26 - 1)) + (char)('a' + index % 26);
        var prefix = bus switch { "virtio" => "vd", "ide" => "hd", _ => "sd" };
        var name = Enumerable.Range(first, targets.Count + 1).Select(index => prefix + Letters(index)).First(targets.Add);
        return Tag("target", With("dev", name), With("bus", bus));
    }

    [GeneratedRegex("[0-9]+")]
    private static partial Regex Digits();
}
