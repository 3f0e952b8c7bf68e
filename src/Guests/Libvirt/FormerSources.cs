using System.Xml.Linq;
using OvirtSpm.Guests.Requests;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Corrects the disk sources that version 1.1.0 wrote into libvirt's definitions.</summary>
/// <remarks>
/// That version named a disk that had a branch by its top volume, which the next revert or merge deletes, and wrote no
/// <see cref="SourceLabel"/>.
/// </remarks>
sealed class FormerSources(LiveHost host, DomainDisks poolDisks, DiskElements elements, GuestDefinitions registered)
{
    public async Task ReplaceAsync(DomainScan definitions)
    {
        if (host.Upgrades.IsDone(Upgrade.Sources))
        {
            return;
        }
        var domains = definitions.Read();
        var map = DiskMap.Of(domains is [] ? [] : await host.Volumes.ReadAsync());
        Refusal? failure = null;
        foreach (var domain in domains)
        {
            try
            {
                await CorrectAsync(domain, map);
            }
            catch (Refusal refused)
            {
                // One guest must not keep the others from being corrected.
                failure = refused;
            }
        }
        if (failure is not null)
        {
            host.Upgrades.Fail(Upgrade.Sources);
            throw failure;
        }
        host.Upgrades.Complete(Upgrade.Sources);
    }

    async Task CorrectAsync(DomainXml domain, DiskMap map)
    {
        var needsRecord = PortableXml.RevisionOf(domain) is not null && domain.Disks.Any(SourceLabel.IsMissing);
        var record = needsRecord ? await registered.FindRecordAsync(domain.Uuid, map.Volumes) : null;
        if (CorrectionsOf(domain, record, map).Any())
        {
            await host.Libvirt.CorrectAsync(domain.Uuid, stored => CorrectionsOf(stored, record, map));
        }
    }

    IEnumerable<XElement> CorrectionsOf(DomainXml domain, DomainXml? record, DiskMap map) =>
        poolDisks.Of(domain).Where(disk => disk.Above == 0).Select(disk => CorrectionOf(domain, disk, record, map)).OfType<XElement>();

    /// <returns>Null if the element needs no correction, or if nothing shows what it stands for.</returns>
    XElement? CorrectionOf(DomainXml domain, PoolDisk disk, DomainXml? record, DiskMap map)
    {
        // If the source is gone, a backing volume must not take its place.
        if (DiskResolver.Resolve(disk.Reference.WithoutBacking(), map).Volume is not { } volume)
        {
            return null;
        }
        if (disk.Reference.Layers[0].IsDisk)
        {
            return HasFormerPath(disk.Reference, volume, map) ? elements.Relinked(disk.Xml, volume, map.Volumes) : null;
        }
        if (!SourceLabel.IsMissing(disk.Xml) || domain.HasOwnMonitor)
        {
            return null;
        }
        return LabeledExport(domain, disk.Xml, record, volume, map);
    }

    static bool HasFormerPath(PathReference reference, VolumeInfo volume, DiskMap map)
    {
        var isTop = map.PartOf(volume) == DiskPart.Top;
        var namesVolume = map.AddressOf(volume) != reference.Named && map.FindVolume(reference.Named) is not null;
        if (isTop && namesVolume)
        {
            return true;
        }
        var needsLabel = (isTop || reference.ReadOnly) && SourceLabel.SuffixOf(map.AddressOf(volume), volume).Length > 0;
        return needsLabel && !reference.HasLabel;
    }

    /// <summary>Only a registered guest's record shows whether a snapshot was still the disk when it was attached.</summary>
    /// <returns>Null if that record is in another domain, or has another disk.</returns>
    static XElement? LabeledExport(DomainXml domain, DomainDisk disk, DomainXml? record, VolumeInfo volume, DiskMap map)
    {
        var isTop = map.PartOf(volume) == DiskPart.Top;
        if (!isTop && volume.Slot?.TakenAt() is null)
        {
            return null;
        }
        var recorded = record?.Disks.FirstOrDefault(one => one.Target == disk.Target);
        var id = recorded is null ? null : ImageReference.Of(recorded)?.Id;
        var element = new XElement(disk.Element);
        if (isTop || PortableXml.RevisionOf(domain) is null || id == map.AddressOf(volume))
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
}
