using System.Xml.Linq;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.References;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Corrects the disk sources that version 1.1.0 wrote into libvirt's definitions.</summary>
/// <remarks>
/// That version named a disk that had a branch by its top volume, which the next revert or merge deletes, and wrote no
/// <see cref="SourceLabel"/>. A migration can bring such a definition at any time.
/// </remarks>
sealed class FormerSources(LiveHost host, DomainDisks poolDisks, DiskElements elements, GuestDefinitions registered)
{
    readonly string folder = LibvirtFiles.DefinitionFolder(host.Libvirt.Root);
    DateTime examined;

    /// <summary>Does nothing unless a definition has changed since the last call.</summary>
    public async Task ReplaceAsync()
    {
        var modified = Directory.GetLastWriteTimeUtc(folder);
        if (modified == examined || LibvirtFiles.In(folder, "*.xml") is not [_, ..] definitions)
        {
            return;
        }
        var all = await host.Volumes.ReadAsync();
        var map = DiskMap.Of(all);
        Refusal? failure = null;
        foreach (var domain in definitions)
        {
            try
            {
                await CorrectAsync(domain, all, map);
            }
            catch (Refusal refused)
            {
                // One guest must not keep the others from being corrected.
                failure = refused;
            }
        }
        examined = failure is null ? modified : throw failure;
    }

    async Task CorrectAsync(DomainXml domain, IReadOnlyList<VolumeInfo> all, DiskMap map)
    {
        var needsRecord = PortableXml.RevisionOf(domain) is not null && domain.Disks.Any(SourceLabel.IsMissing);
        var record = needsRecord ? await registered.FindRecordAsync(domain.Uuid, all) : null;
        if (!CorrectionsOf(domain, record, all, map).Any())
        {
            return;
        }
        var stored = await host.Libvirt.DefinitionAsync($"{domain.Uuid}");
        foreach (var element in CorrectionsOf(stored, record, all, map))
        {
            await host.Libvirt.UpdateAsync(stored.Uuid, DomainPart.Stored, element);
        }
    }

    /// <summary>Only a registered guest's record shows whether a snapshot was still the disk when it was attached.</summary>
    /// <returns>Null if that record is in another domain, or has another disk.</returns>
    static XElement? Labeled(DomainXml domain, DomainDisk disk, DomainXml? record, VolumeInfo volume, DiskMap map)
    {
        var recorded = record?.Disks.FirstOrDefault(one => one.Target == disk.Target);
        var id = recorded is null ? null : ImageReference.Of(recorded)?.Id;
        var element = new XElement(disk.Element);
        if (map.PartOf(volume) == DiskPart.Top || PortableXml.RevisionOf(domain) is null || id == map.AddressOf(volume))
        {
            SourceLabel.SetExportName(element, volume, map);
            return element;
        }
        if (id is not null && id == map.IdOf(volume))
        {
            SourceLabel.SetFollowsDisk(element, volume);
            return element;
        }
        return null;
    }

    IEnumerable<XElement> CorrectionsOf(DomainXml domain, DomainXml? record, IReadOnlyList<VolumeInfo> all, DiskMap map)
    {
        foreach (var disk in poolDisks.Of(domain).Where(disk => disk.Above == 0))
        {
            // If the source is gone, a backing volume must not take its place.
            if (DiskResolver.Resolve(disk.Reference.WithoutBacking(), map).Volume is not { } top)
            {
                continue;
            }
            var (isTop, isSnapshot) = (map.PartOf(top) == DiskPart.Top, top.Slot?.TakenAt() is not null);
            if (disk.Names is [(var id, true), ..])
            {
                var namesVolume = isTop && map.AddressOf(top) != id && all.Any(volume => volume.Uuid == id);
                var needsSuffix = (isTop || disk.Xml.ReadOnly) && SourceLabel.SuffixOf(map.AddressOf(top), top).Length > 0;
                if (namesVolume || needsSuffix && !disk.Reference.HasLabel)
                {
                    yield return elements.Relinked(disk.Xml, top, all);
                }
            }
            else if ((isTop || isSnapshot) && SourceLabel.IsMissing(disk.Xml) && !domain.HasOwnMonitor
                && Labeled(domain, disk.Xml, record, top, map) is { } element)
            {
                yield return element;
            }
        }
    }
}
