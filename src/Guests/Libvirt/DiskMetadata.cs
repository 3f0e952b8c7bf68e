using System.Xml.Linq;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>R52: records in a libvirt domain's metadata which disk each source without a permanent path stands for.</summary>
/// <remarks>
/// Such a source names a volume, which a merge can pass to another disk. The id cannot be part of the NBD export name, because a live
/// merge writes that name into a qcow2 header, where version 1.1.0 would refuse it. Each storage domain has its own element. Its
/// namespace starts like that of a run, so that every version leaves it out of registered definitions.
/// <code>
/// &lt;disks xmlns="urn:ovirt-spm:run:disks:DOMAIN"&gt;&lt;source path="SOCKET" disk="ID"/&gt;&lt;/disks&gt;
/// </code>
/// </remarks>
sealed class DiskMetadata(LiveHost host, DomainDisks poolDisks)
{
    public const string NamespacePrefix = SavedGuests.NamespacePrefix + "disks:";

    static readonly string[] Folders = ["/etc/libvirt/qemu", "/run/libvirt/qemu"];

    readonly SemaphoreSlim writing = new(1);
    DateTime[] examined = [];

    XNamespace Namespace => NamespacePrefix + host.Membership.ControlArea.Uuid;

    /// <returns>Null if nothing is recorded, and the empty UUID if the disk was already deleted when its source was recorded.</returns>
    public static Guid? IdOf(DomainDisk disk)
    {
        if (!StandsForDisk(disk) || disk.Layers is not [var top, ..])
        {
            return null;
        }
        var entry = disk.Element.Ancestors("domain").Elements("metadata").Elements()
            .Where(list => list.Name.NamespaceName.StartsWith(NamespacePrefix, StringComparison.Ordinal)).Elements()
            .FirstOrDefault(source => (string?)source.Attribute("path") == top.Path);
        return Guid.TryParse((string?)entry?.Attribute("disk"), out var id) ? id : null;
    }

    /// <summary>Records the sources that users, libvirt or an earlier version have written since the last call.</summary>
    public async Task RecordAllAsync()
    {
        var modified = Array.ConvertAll(Folders, Directory.GetLastWriteTimeUtc);
        if (modified.SequenceEqual(examined))
        {
            return;
        }
        var outdated = Folders.SelectMany(folder => LibvirtFiles.In(folder, "*.xml")).Where(IsOutdated);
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
    /// <param name="attached">A volume that the user has just attached. Its entry is replaced.</param>
    public async Task RecordAsync(Guid domain, Guid? attached = null)
    {
        await writing.WaitAsync();
        try
        {
            var current = await Virsh.CurrentAsync($"{domain}");
            await WriteAsync(current, attached);
            if (current.IsRunning && await Virsh.StoredAsync(domain) is { } stored)
            {
                await WriteAsync(stored, attached);
            }
        }
        finally
        {
            writing.Release();
        }
    }

    /// <summary>The elements that need an entry. Those of a guest that is managed by hand stand for the volumes that they name.</summary>
    List<PoolDisk> SourcesOf(DomainXml domain)
    {
        var found = poolDisks.Of(domain);
        return poolDisks.IsManagedByHand(domain, found) ? [] : [.. found.Where(one => !poolDisks.IsLinked(one) && StandsForDisk(one.Xml))];
    }

    static bool StandsForDisk(DomainDisk disk) => !disk.ReadOnly || SourceLabel.FollowsDisk(disk);

    static Guid? PresentIdOf(Guid uuid, IReadOnlyList<VolumeInfo> all, DiskMap map)
    {
        if (all.FirstOrDefault(one => one.Uuid == uuid) is not { Slot: not null } volume)
        {
            return null;
        }
        return map.IdOf(volume) ?? (map.PartOf(volume) == DiskPart.Snapshot ? Guid.Empty : null);
    }

    IEnumerable<(string? Path, string? Disk)> EntriesOf(DomainXml domain) =>
        domain.Root.Elements("metadata").Elements(Namespace + "disks").Elements()
            .Select(source => ((string?)source.Attribute("path"), (string?)source.Attribute("disk")));

    bool IsOutdated(DomainXml domain) =>
        !EntriesOf(domain).Select(entry => entry.Path).ToHashSet().SetEquals(SourcesOf(domain).Select(disk => disk.Xml.Layers[0].Path));

    async Task WriteAsync(DomainXml domain, Guid? attached)
    {
        var sources = SourcesOf(domain);
        var all = sources is [] ? [] : await host.Volumes.ReadAsync();
        var map = DiskMap.Of(all);
        HashSet<(string? Path, string? Disk)> wanted = [];
        foreach (var disk in sources)
        {
            var volume = disk.Ids.First();
            var kept = volume == attached ? null : IdOf(disk.Xml);
            if ((kept ?? PresentIdOf(volume, all, map)) is { } id)
            {
                wanted.Add((disk.Xml.Layers[0].Path, $"{id}"));
            }
        }
        if (wanted.SetEquals(EntriesOf(domain)))
        {
            return;
        }
        var entries = wanted.Select(one => new XElement("source", new XAttribute("path", one.Path!), new XAttribute("disk", one.Disk!)));
        string[] change = wanted.Count == 0 ? ["--remove"] : ["--key", "spm", $"--set={new XElement("disks", entries)}"];
        await Virsh.RunAsync("metadata", $"{domain.Uuid}", [domain.IsRunning ? "--live" : "--config", "--uri", $"{Namespace}", .. change]);
    }
}
