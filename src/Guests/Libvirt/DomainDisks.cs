using System.Text.RegularExpressions;
using System.Xml.Linq;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>A libvirt disk element that refers to this pool, with the disk or volume that each of its layers names.</summary>
/// <param name="Above">The number of external snapshot images above the pool's volumes.</param>
/// <param name="Names">
/// The disk or volume that each layer names, from the uppermost pool volume down; null for a layer that is not in the pool.
/// </param>
sealed record PoolDisk(DomainDisk Xml, int Above, IReadOnlyList<(Guid Id, bool IsDisk)?> Names)
{
    public IEnumerable<DomainLayer> Layers => Xml.Layers.Skip(Above);

    public IEnumerable<Guid> Ids => Names.Select(name => name?.Id).OfType<Guid>();

    public PoolDisk WithoutBacking() => this with { Names = [Names[0]] };
}

/// <summary>Finds the pool's disks in a domain's XML, and compares them with the pool.</summary>
/// <param name="sockets">The directory of this node's NBD sockets.</param>
sealed partial class DomainDisks(DiskLinks links, Guid pool, string sockets)
{
    public const string LibvirtPool = "spm";

    public IReadOnlyList<PoolDisk> Of(DomainXml domain) =>
    [
        .. from disk in domain.Disks
           let names = disk.Layers.Select(NameOf).ToList()
           let above = names.FindIndex(name => name is not null)
           // An overlay on a volume that was activated by hand is the administrator's own arrangement.
           where above == 0 || above > 0 && links.Contains(disk.Layers[above].Path)
           select new PoolDisk(disk, above, names[above..]),
    ];

    /// <summary>The domain's local files that are named like the paths of the pool's disks.</summary>
    public List<string> ForeignFilesOf(DomainXml domain) =>
        [.. domain.Disks.SelectMany(disk => disk.Layers).Select(layer => layer.Path).Where(EndsWithUuid).Where(links.IsForeign)];

    /// <exception cref="Refusal">G6: a file has replaced a disk's path, so the guest and the backups would use different data.</exception>
    public void RefuseShadowing(DomainXml domain, List<string> files, IReadOnlyList<VolumeInfo> all)
    {
        var disks = DiskMap.Of(all);
        var paths = disks.Tops.Select(top => links.PathOf(DiskLinks.NameOf(disks.AddressOf(top), top)))
            .SelectMany(path => new[] { path, path.Replace(SourceLabel.BranchSuffix, "", StringComparison.Ordinal) });
        if (paths.FirstOrDefault(files.Contains) is { } path)
        {
            throw Refusal.Conflict($"{path} is a local file that hides the pool's disk of that name. If it has the guest's data, run "
                + $"'spm guest import {Shell.Word(domain.Name)}'. Otherwise move it away. {links.MoveAdvice}.");
        }
    }

    /// <summary>A volume as this node serves it over NBD.</summary>
    public DiskLayer SocketOf(VolumeInfo volume) => new(
        volume.Uuid, Path.Combine(sockets, $"{volume.Uuid}.sock"), IsDevice: false, volume.Slot?.Format == VolumeFormat.Raw, false)
        { CapacityBytes = volume.Slot?.CapacityBytes ?? 0 };

    /// <summary>Whether the element uses the disk's permanent path, rather than what <c>spm volume activate</c> prints.</summary>
    public bool IsLinked(PoolDisk disk) => disk.Layers.Any(layer => links.Contains(layer.Path) || layer.Type == "volume");

    public bool IsManagedByHand(DomainXml domain, IReadOnlyList<PoolDisk> found) => domain.HasOwnMonitor && !found.Any(IsLinked);

    /// <returns>The current top volume of the disk that the element refers to; null if the disk does not exist.</returns>
    public static VolumeInfo? TopOf(PoolDisk disk, IReadOnlyList<VolumeInfo> all, DiskMap? disks = null)
    {
        disks ??= DiskMap.Of(all);
        return RecordedIdOf(disk.Xml) is { } id ? FindRecorded(disk.Xml, id, disk.Ids.FirstOrDefault(), disks)
            : FindByLayers(disk, all, disks);
    }

    /// <summary>The volume that an element stands for now, given the id of the disk that it was written for.</summary>
    /// <param name="named">The volume that its uppermost layer names.</param>
    public static VolumeInfo? FindRecorded(DomainDisk disk, Guid id, Guid named, DiskMap disks)
    {
        // An NBD reader stays on the parent of a manual overlay, which gets an id of its own if the overlay is pulled.
        // A registered one follows the overlay, as its record does on every other host.
        var read = SourceLabel.FollowsDisk(disk) && !DiskMetadata.IsOfRegisteredGuest(disk) ? disks.FindVolume(named) : null;
        if (read is not null && disks.IdOf(read) is { } now && (now == id || SeparatedId.IsOf(now, read)))
        {
            return disks.PartOf(read) == DiskPart.Snapshot ? disks.TopOf(read) : read;
        }
        return disks.FindRecorded(id, named);
    }

    /// <summary>Whether an element that names this top's volume, in any storage domain, was written for another disk.</summary>
    public static bool StandsForOtherDisk(DomainDisk disk, VolumeInfo top, DiskMap disks) =>
        RecordedIdOf(disk) is { } id && FindRecorded(disk, id, top.Uuid, disks)?.Uuid != top.Uuid;

    /// <summary>Like <see cref="TopOf"/>, for an NBD element that may have the sockets of the disk's former domain.</summary>
    public static VolumeInfo? TopBehindSockets(DomainDisk disk, IReadOnlyList<VolumeInfo> all, DiskMap disks)
    {
        var names = disk.Layers.Select(layer => layer.Type == "network" ? VolumeAt(layer.Path) : null).ToList();
        var isDisk = !disk.ReadOnly || RecordedIdOf(disk) is not null;
        return isDisk && !names.Contains(null) ? TopOf(new PoolDisk(disk, 0, names), all, disks) : null;
    }

    /// <returns>The pool's chain for the disk, the top first.</returns>
    /// <exception cref="Refusal">
    /// The disk does not exist, or the element does not match its chain, so the guest could read or write the wrong volume.
    /// </exception>
    public static IReadOnlyList<VolumeInfo> Verify(DomainXml domain, PoolDisk disk, IReadOnlyList<VolumeInfo> all)
    {
        var top = TopOf(disk, all) ?? throw Refusal.NotFound(
            $"{disk.Xml.Target} ({disk.Layers.First().Path}) is not a disk of this pool; it may have been deleted. "
            + $"Remove it with 'virsh detach-disk {Shell.Word(domain.Name)} {Shell.Word(disk.Xml.Target)} --config', "
            + "and attach it again if 'spm disk list' still shows it.");
        var (chain, disks) = (GuestDisk.Chain(top, all), DiskMap.Of(all));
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
        var (type, cache, policy) = (disk.Layers.First().Type, disk.Xml.Driver("cache") ?? "default", disk.Xml.Driver("error_policy"));
        var problem =
            type != LibvirtDisk.TypeOf(present) ? $"has type='{type}', but this host needs type='{LibvirtDisk.TypeOf(present)}'"
            : !disk.Xml.BypassesCache && present.IsDevice ? $"has cache='{cache}', but a shared LUN needs cache='none'"
            : disk.Xml.ReadOnly ? null
            : cache == "unsafe" ? "has cache='unsafe', which ignores the guest's flushes"
            : policy is "report" or "ignore" && !present.IsRaw
                ? $"has error_policy='{policy}', so a late extend would fail the guest's writes"
            : disk.Xml.Element.Element("shareable") is not null ? "is <shareable/>, but a disk of the pool has one writer"
            : null;
        if (problem is not null)
        {
            throw Outdated(domain, disk, top, problem);
        }
    }

    public static Refusal Outdated(DomainXml domain, PoolDisk disk, VolumeInfo top, string problem) => Refusal.Conflict(
        PortableXml.RevisionOf(domain) is not null
        ? $"{disk.Xml.Target} of domain '{domain.Name}' {problem}. Start it with: spm guest start {Shell.Word(domain.Name)}"
        : $"{disk.Xml.Target} of domain '{domain.Name}' {problem}. Correct it with: spm guest attach {Shell.Word(domain.Name)} "
        + $"{Shell.Word(top.Alias ?? top.Name)}{(disk.Xml.IsCdrom ? " --cdrom" : disk.Xml.ReadOnly ? " --read-only" : "")}");

    /// <summary>Whether a path has the form of a disk's or a volume's, in any storage domain.</summary>
    public static bool EndsWithUuid(string path) =>
        DiskLinks.Parse(Path.GetFileName(path)) is not null || VolumeAtEnd().IsMatch(LvmDeviceName.Unescape(path));

    static Guid? RecordedIdOf(DomainDisk disk) => SourceLabel.BranchOf(disk) ?? DiskMetadata.IdOf(disk);

    static VolumeInfo? FindByLayers(PoolDisk disk, IReadOnlyList<VolumeInfo> all, DiskMap disks)
    {
        foreach (var (depth, (id, isDisk)) in disk.Names.OfType<(Guid, bool)>().Index())
        {
            var volume = isDisk ? disks.FindAddress(id) : all.FirstOrDefault(one => one.Uuid == id);
            // A backing volume says nothing about the disk if it is a template, or if its image has several disks.
            if (volume?.Slot is { } slot
                && (depth == 0 || slot.Role != VolumeRole.Shared && (isDisk || disks.TopsIn(slot.Image).Count < 2)))
            {
                if (disk.Xml.ReadOnly)
                {
                    return ReadOnlySourceOf(disk, isDisk ? id : null, volume, disks);
                }
                // Release 1.1.0 put the top's UUID into the path of a disk that had a branch. A snapshot's own path contains '@'.
                var followsDisk = !isDisk || disks.PartOf(volume) == DiskPart.Snapshot
                    && !Path.GetFileName(disk.Layers.First().Path).Contains('@', StringComparison.Ordinal);
                return followsDisk ? disks.TopOf(volume) ?? volume : volume;
            }
        }
        return null;
    }

    static VolumeInfo? ReadOnlySourceOf(PoolDisk disk, Guid? address, VolumeInfo volume, DiskMap disks)
    {
        if (SourceLabel.FollowsDisk(disk.Xml) && disks.PartOf(volume) is DiskPart.Snapshot or DiskPart.Retired)
        {
            return disks.TopOf(volume);
        }
        return disk.Above == 0 && SourceLabel.NamesOtherSnapshot(disk.Xml, address, volume) ? null : volume;
    }

    (Guid Id, bool IsDisk)? NameOf(DomainLayer layer)
    {
        var (path, file) = (layer.Path, Path.GetFileName(layer.Path));
        if (links.Contains(path) || layer.Type == "volume" && path == $"{LibvirtPool}/{file}")
        {
            return links.IsForeign(path) ? null : DiskLinks.Parse(file);
        }
        var plain = path.StartsWith("/dev/mapper/", StringComparison.Ordinal) ? LvmDeviceName.Unescape(path) : path;
        return Path.GetDirectoryName(path) == sockets || plain.Contains($"{pool}", StringComparison.Ordinal) ? VolumeAt(plain) : null;
    }

    static (Guid Id, bool IsDisk)? VolumeAt(string path) =>
        VolumeAtEnd().Match(path) is { Success: true } found ? (Guid.Parse(found.Groups[1].Value), false) : null;

    [GeneratedRegex(@"[/-]([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})(?:\.sock|-spm)?\z")]
    private static partial Regex VolumeAtEnd();
}
