using System.Xml.Linq;

namespace OvirtSpm.Guests.Runs;

/// <summary>Adds what a record of 1.1.0 lacks: the id of a disk that it names by alias or top volume, and a snapshot's time.</summary>
sealed class FormerRecords(DefinitionStore store, DiskSources sources)
{
    /// <summary>The guest is the same afterwards, so its revision stays.</summary>
    public async Task CompleteAsync(RegisteredGuest guest, IReadOnlyList<VolumeInfo> all)
    {
        if (guest.Record is { IsMoving: false } && await TryAddIdsAsync(guest.Definition, all) is { } xml)
        {
            await store.ChangeAsync(guest, now => now.Valid.Xml == guest.Valid.Xml ? now.Valid with { Xml = $"{xml.Root}" } : null);
        }
    }

    /// <summary>The ids of a record's writable disks. Only a record that is still incomplete costs a lookup.</summary>
    public async Task<List<Guid>> WritableIdsAsync(DomainXml recorded)
    {
        if (!PortableXml.WritableReferences(recorded).Any(disk => disk.IsBranchWithoutId))
        {
            return RunDisks.Of(recorded);
        }
        return RunDisks.Of(await TryAddIdsAsync(recorded, all: null) ?? recorded);
    }

    /// <returns>Null if no disk lacks anything.</returns>
    async Task<DomainXml?> TryAddIdsAsync(DomainXml recorded, IReadOnlyList<VolumeInfo>? all)
    {
        var map = all is null ? null : DiskMap.Of(all);
        var doubtful = recorded.Disks.Select(ImageReference.Of).OfType<ImageReference>().Where(disk => MayBeIncomplete(disk, map)).ToList();
        if (doubtful is [])
        {
            return null;
        }
        var found = await sources.ResolveAsync(recorded, all);
        var completed = doubtful.Where(disk => found.TryGetValue(disk.Target, out var one) && Completes(one.Source, disk));
        var targets = completed.Select(disk => disk.Target).ToList();
        if (targets is [])
        {
            return null;
        }
        return Edit(recorded, targets, disk => disk.Element.ReplaceWith(XElement.Parse(found[disk.Target].Source.Portable)));
    }

    static bool MayBeIncomplete(ImageReference disk, DiskMap? map)
    {
        if (disk.IsBranchWithoutId)
        {
            return true;
        }
        var mayLackOwner = map is not null && map.FindDisk(disk.Image) is null;
        return !disk.HasLabel && (disk.ReadOnly || mayLackOwner);
    }

    static bool Completes(DiskSourceReply source, ImageReference recorded)
    {
        var current = ImageReference.Of(source);
        var namesTopVolume = $"{recorded.Id}" == source.Volume && recorded.Id != current.Id;
        return recorded.IsBranchWithoutId || current.HasLabel || namesTopVolume;
    }

    static DomainXml Edit(DomainXml recorded, List<string> targets, Action<DomainDisk> change) =>
        PortableXml.Edit(recorded, copy => copy.Disks.Where(disk => targets.Contains(disk.Target)).ToList().ForEach(change));
}
