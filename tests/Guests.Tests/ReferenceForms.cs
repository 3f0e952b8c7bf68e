using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.References;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Guests.Tests;

/// <summary>Every way in which versions 1.1.0 and 1.2.0, libvirt or a user name a volume in a disk element.</summary>
/// <remarks>The labels are spelled out here, so that a change of the product's spelling cannot go unnoticed.</remarks>
static class ReferenceForms
{
    const long DiskCode = 1L << 62;
    const string Revision = "<revision xmlns='urn:ovirt-spm:guest'>1-abc</revision>";

    /// <returns>Domains with one disk each, by the name of its form.</returns>
    public static IEnumerable<(string Form, DomainXml Domain)> Of(VolumeInfo volume, DiskMap map)
    {
        foreach (var (form, disk, metadata) in Paths(volume, map).Concat(Sockets(volume, map)).Concat(Images(volume, map)))
        {
            yield return ($"{form}, writable", Domain(disk, "", metadata));
            yield return ($"{form}, read-only", Domain(disk, "<readonly/>", metadata));
        }
    }

    /// <returns>Null if the domain's only disk is not in the test's storage domain.</returns>
    public static DiskReference? ReferenceOf(DomainXml domain) =>
        (DiskReference?)ImageReference.Of(domain.Disks[0]) ?? TestVolumes.PoolDisks.Of(domain).SingleOrDefault()?.Reference;

    static IEnumerable<(string Form, string Disk, string Metadata)> Paths(VolumeInfo volume, DiskMap map)
    {
        var (address, alias) = (map.AddressOf(volume), volume.Alias ?? "disk");
        var path = $"/absent/disks/{alias}{SuffixOf(volume, map)}.{address}";
        var below = SnapshotList.ChainOf(volume, map.Volumes).Skip(1).Select(layer => $"/absent/disks/{layer.Uuid}").ToList();
        var group = $"{Guid.AllBitsSet}".Replace("-", "--", StringComparison.Ordinal);
        var mapName = $"{volume.Uuid}".Replace("-", "--", StringComparison.Ordinal);

        yield return ("permanent path", Files(path), "");
        yield return ("permanent path with its chain", Files([path, .. below]), "");
        yield return ("path without a label", Files($"/absent/disks/{alias}.{address}"), "");
        yield return ("path with the volume's UUID", Files($"/absent/disks/{alias}.{volume.Uuid}"), "");
        yield return ("volume's link with its chain", Files([$"/absent/disks/{volume.Uuid}", .. below]), "");
        yield return ("path below a deleted volume", Files($"/absent/disks/{TestVolumes.Uuid(999)}", path), "");
        yield return ("path below an external snapshot", Files("/srv/external.qcow2", path), "");
        yield return ("map", Files($"/dev/mapper/{group}-{mapName}-spm"), "");
        yield return ("path of another domain", Files(path.Replace("/absent/", "/other/", StringComparison.Ordinal)), "");
    }

    static IEnumerable<(string Form, string Disk, string Metadata)> Sockets(VolumeInfo volume, DiskMap map)
    {
        var chain = SnapshotList.ChainOf(volume, map.Volumes);
        var code = volume.Slot?.TakenAt() is { } time ? DiskCode + ((time + 1) * 4096) : DiskCode;
        foreach (var folder in (string[])["absent", "other"])
        {
            var entry = $"<source xmlns='urn:ovirt-spm:run:drive:vda' path='/{folder}/{volume.Uuid}.sock' disk='{map.IdOf(volume)}'";
            var labeled = Nbd(chain, folder, $"{volume.Uuid}:{code}");
            var socket = folder == "absent" ? "socket" : "socket of another domain";

            yield return (socket, Nbd(chain, folder, $"{volume.Uuid}"), "");
            yield return ($"{socket} with a code", labeled, "");
            yield return ($"{socket} with an entry", labeled, $"{entry}/>");
            yield return ($"{socket} of a registered guest", labeled, $"{entry} registered='yes'/>{Revision}");
        }
    }

    static IEnumerable<(string Form, string Disk, string Metadata)> Images(VolumeInfo volume, DiskMap map)
    {
        var (image, address) = (volume.Slot!.Image, map.AddressOf(volume));
        static string Source(string attributes) => $"type='file'><source {attributes}/>";

        yield return ("image", Source($"image='{image}' alias='{volume.Alias}'"), "");
        yield return ("address", Source($"image='{address}' alias='{volume.Alias}{SuffixOf(volume, map)}'"), "");
        yield return ("volume as the image", Source($"image='{volume.Uuid}' alias='{volume.Alias}'"), "");
        yield return ("branch with its id", Source($"image='{image}' alias='{volume.Alias}' branch='yes' disk='{address}'"), "");
        yield return ("branch without an id", Source($"image='{image}' alias='{volume.Alias}' branch='yes'"), "");
        yield return ("id", Source($"image='{address}' disk='{address}'"), "");
    }

    static string SuffixOf(VolumeInfo volume, DiskMap map)
    {
        if (volume.Slot!.TakenAt() is { } time)
        {
            return $"@@{time}";
        }
        var isBranch = map.PartOf(volume) == DiskPart.Top && map.AddressOf(volume) != volume.Slot!.Image;
        return isBranch ? "@@branch" : "";
    }

    /// <returns>A disk element from its first attribute to its last layer.</returns>
    static string Files(params IEnumerable<string> paths) => Nested(paths.Select(path => $"type='block'><source dev='{path}'/>"));

    static string Nbd(IEnumerable<VolumeInfo> chain, string folder, string export) => Nested(chain.Select((layer, depth) =>
        $"type='network'><source name='{(depth == 0 ? export : layer.Name)}'><host socket='/{folder}/{layer.Uuid}.sock'/></source>"));

    static string Nested(IEnumerable<string> layers) =>
        layers.Reverse().Aggregate((below, layer) => $"{layer}<backingStore {below}</backingStore>");

    static DomainXml Domain(string disk, string mode, string metadata) => DomainXml.Parse($"""
        <domain><name>vm</name><uuid>{Guid.AllBitsSet}</uuid><metadata>{metadata}</metadata>
        <devices><disk {disk}{mode}<target dev='vda'/></disk></devices></domain>
        """);
}
