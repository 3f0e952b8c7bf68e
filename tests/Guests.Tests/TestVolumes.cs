using System.Xml.Linq;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

/// <summary>Numbered volumes of one image, for tests that resolve disk elements without a node.</summary>
static class TestVolumes
{
    public static readonly Guid Image = Uuid(9);
    public static readonly DomainDisks PoolDisks = new(new DiskLinks("/absent/disks", "/absent/store"), Guid.AllBitsSet, "/absent");

    static readonly Lazy<VolumeSlot> Pattern = new(() =>
    {
        using var site = new GuestSite();
        var host = site.World.Source;
        return site.World.Await(host.CallAsync(_ => host.Attachments!.Host.Volumes.ReadAsync()))[0].Slot!;
    });

    public static VolumeInfo? Resolve(DiskReference reference, IEnumerable<VolumeInfo> all) =>
        DiskResolver.Resolve(reference, DiskMap.Of(all)).Volume;

    public static VolumeInfo? TopOf(PoolDisk disk, IEnumerable<VolumeInfo> all) => Resolve(disk.Reference, all);

    /// <summary>The name of a volume's read-only NBD export.</summary>
    public static string ExportNameOf(VolumeInfo volume, DiskMap map)
    {
        var disk = new XElement("disk", new XElement("source"));
        SourceLabel.SetExportName(disk, volume, map);
        return disk.Element("source")!.Attribute("name")!.Value;
    }

    public static Guid Uuid(int number) => new(number, 0, 0, new byte[8]);

    /// <summary>A volume that was created at the time 10. It is a snapshot if its alias contains '@'.</summary>
    public static VolumeInfo Volume(int number, int below, string alias, int? id = null)
    {
        var (uuid, parent) = (Uuid(number), Uuid(below));
        var slot = Pattern.Value with { Image = Image, Parent = parent, Description = DiskAlias.Describe(alias), CreatedUnixSeconds = 10 };
        slot = id is null ? slot : slot.WithDiskId(Uuid(id.Value));
        slot = alias.Contains('@', StringComparison.Ordinal) ? slot.AsSnapshot(10) : slot;
        return new VolumeInfo($"{uuid}", uuid, 0, VolumeTags.Finished(Image, parent, number), slot, []);
    }
}
