using System.Xml.Linq;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>R52: records in a libvirt domain's metadata which disk each source without a permanent path stands for.</summary>
/// <remarks>
/// Such a source names a volume, which a merge can pass to another disk. The id cannot be part of the NBD export name, because a live
/// merge writes that name into a qcow2 header, where version 1.1.0 would refuse it. Each drive has an entry, which counts only while the
/// drive has that source. Its namespace starts like that of a run, so that every version leaves it out of registered definitions.
/// <code>
/// &lt;source xmlns="urn:ovirt-spm:run:drive:vda" path="SOCKET" disk="ID" [registered="yes"]/&gt;
/// </code>
/// </remarks>
sealed class DiskMetadata(LiveHost host, DomainDisks poolDisks)
{
    const string NamespacePrefix = SavedGuests.NamespacePrefix + "drive:";

    readonly string[] folders = [LibvirtFiles.DefinitionFolder(host.Libvirt.Root), LibvirtFiles.RunningFolder(host.Libvirt.Root)];
    readonly SemaphoreSlim writing = new(1);
    DateTime[] examined = [];

    /// <returns>Null if nothing is recorded, and the empty UUID if the disk was already deleted when its source was recorded.</returns>
    public static Guid? IdOf(DomainDisk disk)
    {
        if (!StandsForDisk(disk) || disk.Layers is not [var top, ..])
        {
            return null;
        }
        var entry = EntryOf(disk, NameOf(disk));
        return (string?)entry?.Attribute("path") == top.Path && Guid.TryParse((string?)entry.Attribute("disk"), out var id) ? id : null;
    }

    /// <summary>False for a run that began before the registration, because its record may name another disk than the entry.</summary>
    public static bool IsOfRegisteredGuest(DomainDisk disk) =>
        EntryOf(disk, PortableXml.Mark) is not null && EntryOf(disk, NameOf(disk))?.Attribute("registered") is not null;

    /// <summary>Replaces a drive in XML that is about to be defined, and records its disk if the new source needs that.</summary>
    public static void Replace(DomainXml domain, DomainDisk drive, XElement element, Guid id)
    {
        drive.Element.ReplaceWith(element);
        var disk = new DomainDisk(element);
        if (disk.Layers is [{ Type: "network" }, ..] && StandsForDisk(disk))
        {
            PortableXml.SetMetadata(domain, NameOf(drive), AttributesOf(disk, id));
        }
    }

    /// <summary>Records the sources that users, libvirt or an earlier version have written since the last call.</summary>
    public async Task RecordAllAsync()
    {
        var modified = Array.ConvertAll(folders, Directory.GetLastWriteTimeUtc);
        if (modified.SequenceEqual(examined))
        {
            return;
        }
        var outdated = folders.SelectMany(folder => LibvirtFiles.In(folder, "*.xml"))
            .Where(domain => Unrecorded(domain, null).Any() || Leftovers(domain).Any());
        foreach (var domain in outdated.Select(one => one.Uuid).Distinct())
        {
            try
            {
                await RecordAsync(domain);
            }
            catch (Refusal)
            {
                // The guest is migrating or has just stopped, so the next call tries again.
                modified = [];
            }
        }
        examined = modified;
    }

    /// <summary>Adds the missing entries to a running domain and to its definition, and removes those without a source.</summary>
    /// <param name="attached">The target of a drive that the user has just given a disk. Its entry is replaced.</param>
    public async Task RecordAsync(Guid domain, string? attached = null)
    {
        await writing.WaitAsync();
        try
        {
            var current = await host.Libvirt.CurrentAsync($"{domain}");
            await WriteAsync(current, attached);
            if (current.IsRunning && await host.Libvirt.StoredAsync(domain) is { } stored)
            {
                await WriteAsync(stored, attached);
            }
        }
        finally
        {
            writing.Release();
        }
    }

    static bool StandsForDisk(DomainDisk disk) => !disk.ReadOnly || SourceLabel.FollowsDisk(disk);

    static XName NameOf(DomainDisk disk) => XName.Get("source", NamespacePrefix + disk.Target);

    static IEnumerable<XName> Leftovers(DomainXml domain) => domain.Root.Elements("metadata").Elements().Select(entry => entry.Name)
        .Where(name => name.NamespaceName.StartsWith(NamespacePrefix, StringComparison.Ordinal))
        .Except(domain.Disks.Where(disk => IdOf(disk) is not null).Select(NameOf));

    static XElement? EntryOf(DomainDisk disk, XName name) =>
        disk.Element.Ancestors("domain").Elements("metadata").Elements(name).FirstOrDefault();

    static XAttribute?[] AttributesOf(DomainDisk disk, Guid id) =>
        [new("path", disk.Layers[0].Path), new("disk", id), EntryOf(disk, PortableXml.Mark) is null ? null : new("registered", "yes")];

    static Guid? PresentIdOf(Guid uuid, IReadOnlyList<VolumeInfo> all)
    {
        if (all.FirstOrDefault(one => one.Uuid == uuid) is not { Slot: not null } volume)
        {
            return null;
        }
        var map = DiskMap.Of(all);
        return map.IdOf(volume) ?? (map.PartOf(volume) == DiskPart.Snapshot ? Guid.Empty : null);
    }

    /// <remarks>The sources that a user has written for a guest that is managed by hand stand for the volumes that they name.</remarks>
    IEnumerable<PoolDisk> Unrecorded(DomainXml domain, string? attached)
    {
        var found = poolDisks.Of(domain);
        return found.Where(disk => !poolDisks.IsLinked(disk) && StandsForDisk(disk.Xml))
            .Where(disk => disk.Xml.Target == attached || IdOf(disk.Xml) is null && !poolDisks.IsManagedByHand(domain, found));
    }

    async Task WriteAsync(DomainXml domain, string? attached)
    {
        var part = domain.IsRunning ? DomainPart.Running : DomainPart.Stored;
        foreach (var entry in Leftovers(domain))
        {
            await host.Libvirt.SetMetadataAsync(domain.Uuid, part, entry, null);
        }
        IReadOnlyList<VolumeInfo>? all = null;
        foreach (var disk in Unrecorded(domain, attached))
        {
            if (PresentIdOf(disk.Ids.First(), all ??= await host.Volumes.ReadAsync()) is { } id)
            {
                await host.Libvirt.SetMetadataAsync(domain.Uuid, part, NameOf(disk.Xml), AttributesOf(disk.Xml, id));
            }
        }
    }
}
