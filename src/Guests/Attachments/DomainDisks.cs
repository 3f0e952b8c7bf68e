using System.Xml.Linq;
using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Finds the pool's disks in a domain's XML, and compares them with the pool.</summary>
/// <param name="sockets">The directory of this node's NBD sockets.</param>
sealed class DomainDisks(DiskLinks links, Guid pool, string sockets)
{
    public const string LibvirtPool = "spm";

    /// <summary>libvirt's definition of the storage pool, which <c>spm libvirt setup</c> creates.</summary>
    public const string PoolDefinition = $"/etc/libvirt/storage/{LibvirtPool}.xml";

    public static string MergeAdvice(DomainXml domain, PoolDisk covered) =>
        $"Merge it first, while the guest runs, with {Advice.MergeExternalSnapshot(domain.Name, covered.Xml.Layers[0].Path)}.";

    public IReadOnlyList<PoolDisk> Of(DomainXml domain) =>
    [
        .. from disk in domain.Disks
           let names = disk.Layers.Select(NameOf).ToList()
           let above = names.FindIndex(name => name is not null)
           // An overlay on a volume that was activated by hand is the administrator's own arrangement.
           where above == 0 || above > 0 && (links.Contains(disk.Layers[above].Path) || DriveEntry.IsCovered(disk))
           select new PoolDisk(disk, above, names[above..]),
    ];

    /// <summary>The pool's disks that lack the <see cref="ErrorPolicy"/>.</summary>
    public List<PoolDisk> WithoutErrorPolicy(DomainXml domain) =>
        [.. Of(domain with { Disks = [.. domain.Disks.Where(ErrorPolicy.NeedsCorrection)] })];

    /// <returns>The domain's first element that stands for this volume.</returns>
    public PoolDisk? Find(DomainXml domain, VolumeInfo top, DiskMap disks) =>
        Of(domain).FirstOrDefault(disk => disk.TopIn(disks)?.Uuid == top.Uuid);

    /// <summary>The domain's local files that are named like the paths of the pool's disks.</summary>
    public List<string> ForeignFilesOf(DomainXml domain) =>
        [.. domain.Disks.SelectMany(disk => disk.Layers).Select(layer => layer.Path).Where(DiskPaths.EndsWithUuid)
            .Where(links.IsForeign)];

    /// <exception cref="Refusal">G6: a file has replaced a disk's path, so the guest and the backups would use different data.</exception>
    public void RefuseShadowing(DomainXml domain, List<string> files, IReadOnlyList<VolumeInfo> all)
    {
        var disks = DiskMap.Of(all);
        var paths = disks.Tops.Select(top => links.PathOf(DiskPaths.LinkName(disks.AddressOf(top), top)))
            .SelectMany(path => new[] { path, SourceLabel.WithoutBranchSuffix(path) });
        if (paths.FirstOrDefault(files.Contains) is { } path)
        {
            throw Refusal.Conflict($"{path} is a local file that hides the pool's disk of that name. If it has the guest's data, run "
                + $"'spm guest import {Shell.Name(domain.Name)}'. Otherwise move it away. {links.MoveAdvice}.");
        }
    }

    /// <summary>A volume as this node serves it over NBD.</summary>
    public DiskLayer SocketOf(VolumeInfo volume) => new(
        volume.Uuid, Path.Combine(sockets, $"{volume.Uuid}.sock"), IsDevice: false, volume.Slot?.Format == VolumeFormat.Raw, false)
        { CapacityBytes = volume.Slot?.CapacityBytes ?? 0 };

    /// <summary>Whether the element uses the disk's permanent path, rather than what <c>spm volume activate</c> prints.</summary>
    public bool IsLinked(PoolDisk disk) => disk.Layers.Any(layer => links.Contains(layer.Path) || layer.Type == "volume");

    public bool IsManagedByHand(DomainXml domain, IReadOnlyList<PoolDisk> found) => domain.HasOwnMonitor && !found.Any(IsLinked);

    /// <returns>The pool's chain for the disk, the top first.</returns>
    /// <exception cref="Refusal">
    /// The disk does not exist, or the element does not match its chain, so the guest could read or write the wrong volume.
    /// </exception>
    public static IReadOnlyList<VolumeInfo> Verify(DomainXml domain, PoolDisk disk, IReadOnlyList<VolumeInfo> all)
    {
        var disks = DiskMap.Of(all);
        var resolution = DiskResolver.Resolve(disk.Reference, disks);
        var top = resolution.Volume ?? throw Refusal.NotFound(
            $"{disk.Xml.Target} ({disk.Layers.First().Path}) is not a disk of this pool; {resolution.WhyGone}. "
            + $"Remove it with {Advice.RemoveDrive(domain.Name, disk.Xml.Target)}, "
            + "and attach it again if 'spm disk list' still shows it.");
        var chain = GuestDisk.Chain(top, all);
        if (chain is [_, .., { Slot.Format: VolumeFormat.Raw }] && disk.Xml.Element.Elements("source").Elements("encryption").Any())
        {
            throw Refusal.Conflict($"{disk.Xml.Target} of domain '{domain.Name}' has libvirt's <encryption>, with which QEMU cannot open "
                + $"a disk that has snapshots. 'spm snapshot list {Shell.Name(top.Alias ?? top.Name)}' shows them. If one was taken "
                + "while the guest ran, the writes since then are not encrypted, and deleting it would corrupt the disk: first return to "
                + "the oldest such snapshot with 'spm snapshot revert', which discards those writes. Then delete the snapshots.");
        }
        bool Names(Guid id, bool isDisk, VolumeInfo volume) =>
            id == volume.Uuid || isDisk && (id == volume.Slot?.Image || id == disks.AddressOf(top) || chain.Any(one => one.Uuid == id));
        foreach (var (depth, (name, layer)) in disk.Names.Zip(disk.Layers).Index())
        {
            var volume = chain.ElementAtOrDefault(depth);
            if (volume is null || name is not var (id, isDisk) || !Names(id, isDisk, volume))
            {
                throw Outdated(domain, disk, top, "names volumes that are no longer the disk's chain, so a snapshot could be overwritten");
            }
            if ((volume.Slot?.Format == VolumeFormat.Raw ? "raw" : "qcow2") is var format && layer.Format != format)
            {
                throw Outdated(domain, disk, top, $"has the format '{layer.Format}', but the volume is {format}");
            }
        }
        return disk.Xml.IsTerminated && chain.Count > disk.Names.Count
            ? throw Outdated(domain, disk, top, "ends with an empty <backingStore/>, which hides the volumes below it")
            : chain;
    }

    /// <summary>
    /// Validates the options of an element with a permanent path, because users and their tools write such elements themselves.
    /// </summary>
    /// <param name="present">How this host presents the top.</param>
    public static void VerifyOptions(DomainXml domain, PoolDisk disk, VolumeInfo top, DiskLayer present)
    {
        var (type, cache) = (disk.Layers.First().Type, disk.Xml.Driver("cache") ?? "default");
        // A running drive keeps its options when it gets a medium. Its cache cannot be stale: nothing writes a volume that has readers.
        var needsDirectIo = present.IsDevice && !disk.Xml.IsCdrom;
        var problem =
            type != LibvirtDisk.TypeOf(present) ? $"has type='{type}', but this host needs type='{LibvirtDisk.TypeOf(present)}'"
            : !disk.Xml.BypassesCache && needsDirectIo ? $"has cache='{cache}', but a shared LUN needs cache='none'"
            : disk.Xml.ReadOnly ? null
            : cache == "unsafe" ? "has cache='unsafe', which ignores the guest's flushes"
            : disk.Xml.Element.Element("shareable") is not null ? "is <shareable/>, but a disk of the pool has one writer"
            : null;
        if (problem is not null)
        {
            throw Outdated(domain, disk, top, problem);
        }
    }

    public static Refusal Outdated(DomainXml domain, PoolDisk disk, VolumeInfo top, string problem) => Refusal.Conflict(
        PortableXml.RevisionOf(domain) is not null
        ? $"{disk.Xml.Target} of domain '{domain.Name}' {problem}. Start it with: spm guest start {Shell.Name(domain.Name)}"
        : $"{disk.Xml.Target} of domain '{domain.Name}' {problem}. Correct it with: spm guest attach "
        + Shell.Names(domain.Name, top.Alias ?? top.Name, disk.Xml.IsCdrom ? "--cdrom" : disk.Xml.ReadOnly ? "--read-only" : ""));

    LayerName? NameOf(DomainLayer layer)
    {
        var (path, file) = (layer.Path, Path.GetFileName(layer.Path));
        if (links.Contains(path) || layer.Type == "volume" && path == $"{LibvirtPool}/{file}")
        {
            return links.IsForeign(path) ? null : DiskPaths.ParseLink(file);
        }
        var plain = path.StartsWith("/dev/mapper/", StringComparison.Ordinal) ? LvmDeviceName.Unescape(path) : path;
        var isOfPool = Path.GetDirectoryName(path) == sockets || plain.Contains($"{pool}", StringComparison.Ordinal);
        return isOfPool ? DiskPaths.VolumeAt(plain) : null;
    }
}
