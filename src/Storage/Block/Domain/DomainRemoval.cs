using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Removes a domain by wiping its labels. Refused while any host holds a host id in the domain or has a volume active.</summary>
sealed class DomainRemoval(ILun lun, TimeProvider bootClock)
{
    /// <returns>A message for each device whose label could not be wiped.</returns>
    public async Task<IReadOnlyList<string>> RemoveAsync(bool yes, bool wait, CancellationToken stop)
    {
        var read = await lun.ReadGroupAsync();
        // Wipe only a recognized domain, never another program's file system or volume group.
        if (read.Group is not { } group)
        {
            throw Refusal.Damaged(
                $"{lun.Path}: no readable domain was found, so nothing was removed. 'spm domain check' shows what the device holds; " +
                "'spm domain create --wipe' overwrites all of it.");
        }
        if (!yes)
        {
            throw Refusal.Conflict($"{lun.Path}: domain {group.Name} with {group.LogicalVolumes.Length} logical volumes would be lost. Add --yes to remove it.");
        }
        switch (PoolTags.StateOf(group.Tags))
        {
            case DomainState.Ready:
                await new DomainUse(await PoolDomain.OpenAsync(lun), bootClock).RefuseWhenUsedAsync(
                    "the domain was not removed", wait, stop);
                break;
            case DomainState.Unready:
                break;
            case DomainState.Contradictory:
                throw Refusal.Conflict(
                    $"{lun.Path}: volume group {group.Name} is tagged both ready and unready; nothing was removed. " +
                    "Find out which tag is wrong and remove it with vgchange --deltag while no node runs.");
            default:
                throw Refusal.Conflict(
                    $"{lun.Path}: volume group '{group.Name}' is not a storage domain; nothing was removed. " +
                    "Remove it with lvm2's vgremove and pvremove.");
        }
        await lun.Others.DiscoverAsync(group);
        // Wipe the first device first: it has the metadata, without which the others are not found.
        await WipeSignaturesAsync(lun.Metadata, lun.Data);
        foreach (var copy in read.Copies)
        {
            await lun.Data.ZeroAsync(copy.AreaOffsetBytes, lun.SectorSize, mayPunch: false);
        }
        await lun.Data.FlushAsync();
        var left = new List<string>();
        foreach (var pv in group.PhysicalVolumes.Skip(1))
        {
            if (lun.Others.Metadata(pv.Uuid) is { } area && lun.Others.Data(pv.Uuid) is { } data)
            {
                await WipeSignaturesAsync(area, data);
            }
            else
            {
                left.Add(
                    $"'{pv.DeviceHint}' ({pv.Uuid}) is not visible on this host and still has its label: remove the label with pvremove");
            }
        }
        return left;
    }

    /// <summary>
    /// Zeroes the sectors of every signature (label, header or superblock), so that the contents are not recognized again.
    /// </summary>
    static async Task WipeSignaturesAsync(IPvArea area, IDataDevice data)
    {
        foreach (var signature in await DeviceProbe.ProbeAsync(area))
        {
            var start = signature.OffsetBytes / data.SectorSize * data.SectorSize;
            var end = (signature.OffsetBytes + signature.LengthBytes + data.SectorSize - 1) / data.SectorSize * data.SectorSize;
            await data.ZeroAsync(start, end - start, mayPunch: false);
        }
        await data.FlushAsync();
    }
}
