using System.Collections.Immutable;
using OvirtSpm.LvmMetadata.OnDisk;
using OvirtSpm.Storage.Block.Domain.Encryption;

namespace OvirtSpm.Storage.Block.Repair;

/// <summary>Rebuilds the LVM label of a device from the volume group's description of it.</summary>
static class LabelRepair
{
    const long MiB = 1 << 20;

    const int FirstAreaOffset = 4096;

    public static ImmutableArray<DiskArea> UsualAreas(long deviceBytes) => Areas(deviceBytes, DomainLimits.MetadataAreaBytes + MiB, 0);

    public static ImmutableArray<DiskArea> AreasOf(VolumeGroup group, PhysicalVolume pv) =>
        Areas(pv.DeviceSizeBytes ?? 0, pv.ExtentStartBytes, group.EndOf(pv));

    public static bool Fits(DiskArea area, ILun lun) => area is { OffsetBytes: > 0, SizeBytes: > 0 }
        && area.OffsetBytes + area.SizeBytes <= lun.SizeBytes && (area.OffsetBytes | area.SizeBytes) % lun.SectorSize == 0;

    /// <returns>The signatures of other programs that were erased.</returns>
    public static async Task<IReadOnlyList<FoundSignature>> RunAsync(PatchedLun lun, VolumeGroup group, PhysicalVolume pv)
    {
        if (await NewPhysicalVolume.ReadLabelAsync(lun.Metadata) is { } label && label.PvUuid == pv.Uuid
            && (pv.Index > 0 || label.MetadataAreas.Length == 2))
        {
            return [];
        }
        var areas = AreasOf(group, pv);
        if (!areas.All(area => Fits(area, lun)))
        {
            throw Refusal.Conflict($"{lun.Path} has {lun.SizeBytes} bytes, which leaves no room for the second metadata area of a device "
                + $"that had {pv.DeviceSizeBytes}. Nothing was written. Restore its previous size.");
        }
        // lvm2 ignores a device that also has a partition table or a RAID superblock.
        var foreign = (await DeviceProbe.ProbeAsync(lun.Metadata)).Except(await DeviceProbe.FindDomainRemainsAsync(lun.Metadata))
            .Where(found => found.LengthBytes != PvLabel.SectorBytes)
            .Where(found => found.OffsetBytes < pv.ExtentStartBytes || found.OffsetBytes >= group.EndOf(pv)).ToList();
        foreach (var signature in foreign)
        {
            await lun.Metadata.WriteAsync(signature.OffsetBytes / lun.SectorSize * lun.SectorSize, new byte[lun.SectorSize]);
        }
        foreach (var area in pv.Index > 0 ? areas : [])
        {
            await CopyRepair.WriteHeaderAsync(lun, area, new TextLocation(0, 0, 0, Flags: 1));
        }
        // The label comes last, because an intact label ends this step when the repair is repeated.
        var head = new byte[FirstAreaOffset];
        await lun.Metadata.WriteAsync(0, head);
        new PvLabel(1, pv.Uuid, pv.DeviceSizeBytes!.Value, [new(pv.ExtentStartBytes, 0)], areas, ExtensionVersion: 2, ExtensionFlags: 1, [])
            .Format(head.AsSpan(PvLabel.SectorBytes));
        await lun.Metadata.WriteAsync(0, head);
        return foreign;
    }

    /// <summary>
    /// Identifies the secondary device that the user specified: by its label or, without one, by its second metadata header and its path.
    /// </summary>
    public static async Task<PhysicalVolume> IdentifyAsync(ILun device, StorageDomain domain)
    {
        var read = await MetadataReader.ReadAsync([device.Metadata]);
        var (label, others) = (read.Labels[0], domain.Group.PhysicalVolumes.Skip(1).ToList());
        if (others.Find(pv => pv.Uuid == label?.PvUuid) is { } intact)
        {
            return intact;
        }
        List<PhysicalVolume> matching = [];
        foreach (var pv in others.Where(pv => label is not { IsInUse: true } && !domain.Devices.Sees(pv)))
        {
            if (await HasIgnoredHeaderAsync(device, AreasOf(domain.Group, pv)[1]))
            {
                matching.Add(pv);
            }
        }
        if ((matching.Count > 1 ? matching.FindAll(pv => domain.Lun.Others.IsSame(device.Path, pv.DeviceHint)) : matching) is [var only])
        {
            return only;
        }
        await LuksHeader.RefuseLockedAsync(device);
        throw Refusal.Conflict($"{device.Path} cannot be identified as a missing device of this domain. Nothing was written. "
            + "If you know its UUID, write the label with 'pvcreate --uuid UUID --restorefile DUMP --metadataignore y DEVICE'.");
    }

    static async Task<bool> HasIgnoredHeaderAsync(ILun device, DiskArea area)
    {
        var sector = new byte[device.SectorSize];
        await (Fits(area, device) ? device.Metadata.ReadAsync(area.OffsetBytes, sector) : default);
        return MdaHeader.TryParse(sector, area, out var header) == HeaderError.None && header.Committed.IsIgnored;
    }

    /// <summary>Where pvcreate puts two areas of the same nominal size. The second never overlaps an extent.</summary>
    static ImmutableArray<DiskArea> Areas(long deviceBytes, long extentStart, long extentEnd)
    {
        var second = Math.Max(extentEnd, (deviceBytes - extentStart + MiB) / MiB * MiB);
        return [new(FirstAreaOffset, extentStart - FirstAreaOffset), new(second, deviceBytes - second)];
    }
}
