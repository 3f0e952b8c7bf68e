using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Builds the API description of a domain. Writes nothing.</summary>
static class DomainDescription
{
    public static async Task<DomainReply> DescribeAsync(DomainView view)
    {
        var (domain, group) = (view.Domain, view.Group);
        await domain.Lun.RefreshSizeAsync();
        var term = TermTags.Parse(group.Tags, group.Epoch);
        return new DomainReply(
            domain.Uuid.ToString(), domain.Lun.Path, group.Uuid.ToString(), domain.Lun.SizeBytes, group.TotalExtents * group.ExtentSizeBytes,
            domain.Devices.FreeExtents(group) * group.ExtentSizeBytes, group.ExtentSizeBytes, domain.Lun.SectorSize, domain.Tags.IoTimeoutSeconds,
            domain.Tags.WatchdogTimeoutSeconds, group.Epoch ?? 0, group.Seqno, !domain.Tags.NotForOvirt, domain.Description.Version, domain is PoolDomain,
            SpaceDescription.Describe(SpaceRules.Of(view)), domain.Description.Description is { Length: > 0 } text ? text : null, domain.Timing.FailoverBound.TotalSeconds,
            [.. group.PhysicalVolumes.Skip(1).Select(pv => new DomainDeviceReply(
                pv.DeviceHint, pv.ExtentCount * group.ExtentSizeBytes, domain.Devices.Sees(pv), $"{pv.Uuid}",
                group.UsedExtentsOf(pv) * group.ExtentSizeBytes, Draining: !pv.IsAllocatable))],
            await LargerAsync(view),
            DeposedHostId: term.Spared is null ? null : term.Open?.Host, HasOpenTerm: term.Open is not null,
            FreeSlots: SlotGeometry.MaximumVolumes - group.LogicalVolumes.Count(lv => !SpecialVolumes.IsSpecial(lv.Name)));
    }

    static async Task<IReadOnlyList<DomainDeviceReply>> LargerAsync(DomainView view)
    {
        var (lun, group) = (view.Domain.Lun, view.Group);
        var larger = new List<DomainDeviceReply>();
        foreach (var pv in group.PhysicalVolumes.Where(view.Domain.Devices.CanAllocateOn))
        {
            if ((pv.Index == 0 ? lun.Metadata : lun.Others.Metadata(pv.Uuid)) is { } device
                && (await GrownPhysicalVolume.PrepareAsync(device, pv, group.ExtentSizeBytes, DomainLimits.MetadataAreaBytes)).Volume is { } grown)
            {
                larger.Add(new DomainDeviceReply(device.Name, (grown.Extents.Count - pv.ExtentCount) * group.ExtentSizeBytes));
            }
        }
        return larger;
    }
}
