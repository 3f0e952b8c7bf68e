using OvirtSpm.Leases.OnDisk;
using RecordError = OvirtSpm.Formats.RecordError;

namespace OvirtSpm.Storage.Block.Repair;

/// <summary>Replaces damaged sectors of the volume <c>spm</c>. A record of a later release is not damage, and is left alone.</summary>
static class RecordRepair
{
    /// <summary>Whether the superblock or the lockspace of this volume group's domain is on the LUN.</summary>
    public static async Task<bool> BelongsToAsync(ILun lun, VolumeGroup group)
    {
        if (!Guid.TryParse(group.Name, out var domain)
            || Window(lun, group, SpecialVolumes.Spm) is not { } spm || Window(lun, group, SpecialVolumes.Ids) is not { } ids)
        {
            return false;
        }
        return Superblock.TryParse(await ReadAsync(spm, SpmLayout.SuperblockOffsetBytes), domain, out _) == RecordError.None
            || (await LeaseDump.HostsAsync(ids, LeaseGeometry.For(lun.SectorSize, (int)DomainLimits.AlignmentBytes)))
                .Any(host => host.Record?.Lockspace.ToString() == group.Name);
    }

    /// <summary>Opens the domain, after rebuilding its superblocks if necessary.</summary>
    public static async Task<PoolDomain> OpenAsync(PatchedLun lun, VolumeGroup group)
    {
        if (Guid.TryParse(group.Name, out var domain) && Window(lun, group, SpecialVolumes.Spm) is { } spm)
        {
            Superblock? superblock = null;
            List<long> damaged = [];
            foreach (var offset in (long[])[SpmLayout.SuperblockCopyOffsetBytes, SpmLayout.SuperblockOffsetBytes])
            {
                damaged.AddRange(IsDamage(Superblock.TryParse(await ReadAsync(spm, offset), domain, out var found)) ? [offset] : []);
                superblock = found ?? superblock;
            }
            superblock ??= damaged.Count == 2 ? await RebuildAsync(spm, domain) : null;
            foreach (var offset in superblock is null ? [] : damaged)
            {
                var sector = new byte[lun.SectorSize];
                superblock!.Format(sector);
                await spm.WriteAsync(offset, sector);
            }
        }
        return await PoolDomain.OpenAsync(lun, group);
    }

    /// <returns>The host ids whose activation maps were emptied.</returns>
    public static async Task<IReadOnlyList<int>> ResetMapsAsync(PoolDomain domain)
    {
        var (layout, pool, hosts) = (domain.Layout, domain.Superblock.Pool, new SortedSet<int>());
        var maps = await ReadAsync(domain.Spm, layout.ActivationMaps.OffsetBytes, layout.ActivationMapBytes);
        for (var index = 0; index < SpmLayout.Hosts * layout.MapParts; index++)
        {
            var (host, part) = ((index / layout.MapParts) + 1, index % layout.MapParts);
            var sector = maps.AsSpan(index * layout.SectorSize, layout.SectorSize);
            if (IsDamage(ActivationSector.TryParse(sector, pool, host, part, out _)))
            {
                ActivationSector.Unused(layout.SectorSize, pool, host, part).Format(sector);
                hosts.Add(host);
            }
        }
        await (hosts.Count > 0 ? domain.Spm.WriteAsync(layout.ActivationMaps.OffsetBytes, maps) : default);
        return [.. hosts];
    }

    /// <summary>Erases the host records whose two copies are both damaged. A node writes its record again when it joins.</summary>
    public static async Task EraseHostRecordsAsync(PoolDomain domain)
    {
        foreach (var pair in await new HostRecordStore(domain).ReadAllAsync())
        {
            foreach (var copy in pair.Reading(0) is HostRecordReading.Unreadable bad && IsDamage(bad.First) && IsDamage(bad.Second)
                ? (int[])[0, 1] : [])
            {
                await domain.Spm.WriteAsync(domain.Layout.HostRecordOffsetBytes(pair.Host, copy), new byte[domain.SectorSize]);
            }
        }
    }

    /// <summary>Marks the journal segments that have a damaged header as unused.</summary>
    public static async Task EraseSegmentsAsync(PoolDomain domain)
    {
        var journal = await domain.Journal.ReadAsync(domain.Group);
        foreach (var segment in journal.Segments.Where(segment => segment.Error != RecordError.Empty && IsDamage(segment.Error)))
        {
            await domain.Spm.WriteAsync(domain.Journal.Geometry.OffsetOf(segment.Index), new byte[domain.SectorSize]);
        }
    }

    public static async Task<byte[]> ReadAsync(ILeaseArea area, long offset, int? length = null)
    {
        var bytes = new byte[length ?? area.SectorSize];
        await area.ReadAsync(offset, bytes);
        return bytes;
    }

    /// <summary>Builds a new superblock with the pool UUID from any surviving activation map, or else with the domain's UUID.</summary>
    static async Task<Superblock> RebuildAsync(ILeaseArea spm, Guid domain)
    {
        var layout = SpmLayout.Create(spm.SectorSize);
        var maps = await ReadAsync(spm, layout.ActivationMaps.OffsetBytes, layout.ActivationMapBytes);
        var pool = maps.Chunk(spm.SectorSize).Select(sector => ActivationSector.PoolOf(sector)).FirstOrDefault(found => found is not null);
        var first = await ReadAsync(spm, layout.HostRecordsFirst.OffsetBytes, layout.HostRecordBytes);
        var second = await ReadAsync(spm, layout.HostRecordsSecond.OffsetBytes, layout.HostRecordBytes);
        var records = HostRecordPair.ReadAll(layout, pool ?? domain, first, second);
        // R41: only the record of a member that is not upgraded shows that the version had not risen.
        var known = records.Select(pair => pair.Newest).OfType<HostRecord>().Where(Builds.IsMember)
            .Select(member => Builds.PoolVersionOf(member.Build));
        return new Superblock(pool ?? domain, domain, layout)
        {
            Version = Math.Max(Superblock.FirstVersion, known.Append(Superblock.NewestVersion).Min()),
        };
    }

    static bool IsDamage(RecordError error) => error is not (RecordError.None or RecordError.UnknownVersion);

    static ILeaseArea? Window(ILun lun, VolumeGroup group, SpecialVolume special) =>
        StorageDomain.Place(group, special.Name) is var (offset, length) && length >= special.NominalBytes
            && offset + length <= lun.SizeBytes
            ? lun.Window(offset, length) : null;
}
