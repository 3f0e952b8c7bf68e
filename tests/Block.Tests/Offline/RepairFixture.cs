using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Volume;
using OvirtSpm.LvmMetadata.Store;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Repair;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Offline;

/// <summary>A domain in memory in which one disk has grown and another was created since its archive was written.</summary>
sealed record RepairFixture(MemoryLun Lun, PoolDomain Domain, IReadOnlyList<CopyReport> Copies, MetadataArchive Outdated, Guid Later)
{
    const long MiB = 1 << 20;

    public static async Task<RepairFixture> CreateAsync(int sectorSize = 512)
    {
        var lun = new MemoryLun(sector: sectorSize);
        await TestDomain.Creator(lun).CreateAsync(
            new DomainOptions(TestDomain.Uuid, IoTimeoutSeconds: 1, WatchdogTimeoutSeconds: 0) { MetadataAreaBytes = MiB });
        var term = await TestDomain.LeadAsync(lun);
        var thin = await term.CreateAsync();
        var outdated = await ArchiveAsync(lun);
        var later = Guid.NewGuid();
        await term.Creation.CreateAsync(TestTerm.Request(later, "raw", 5 * MiB) with { Image = $"{later}" });
        await term.ExtendAsync(new(1, Guid.NewGuid(), 1), thin, 512 * MiB);
        await term.EndAsync();
        return new(lun, await PoolDomain.OpenAsync(lun), (await lun.ReadGroupAsync()).Copies, outdated, later);
    }

    public static async Task<MetadataArchive> ArchiveAsync(MemoryLun lun) =>
        MetadataArchive.Parse("archive", MetadataArchive.Of(await new LunReader(lun).ViewAsync(), null).Format());

    /// <summary>Everything that determines what the disks read as.</summary>
    public static async Task<List<string>> DisksAsync(MemoryLun lun)
    {
        var view = await new LunReader(lun).ViewAsync();
        return [.. view.Volumes.Select(
            one => $"{one} {string.Join(' ', VolumeExtension.Segments(view.Group, view.Group.Find(one.Name)!))}")];
    }

    /// <returns>A copy of the LUN in which these regions are overwritten.</returns>
    public async Task<MemoryLun> DamageAsync(string regions, bool withGarbage)
    {
        var lun = Lun.Copy();
        foreach (var (offset, length) in regions.Split(' ').Select(Locate))
        {
            // Of a large region, only the start gets garbage, which keeps the LUN sparse.
            var garbage = new byte[withGarbage ? Math.Min(length, 5 * MiB) : 0];
            new Random(1).NextBytes(garbage);
            await lun.Data.ZeroAsync(offset, length, mayPunch: true);
            lun.Poke(offset, garbage);
        }
        return lun.Copy();
    }

    (long Offset, long Length) Locate(string region) => (region[..^1], Copies.ElementAtOrDefault(region[^1] - '1')) switch
    {
        ("header", { } copy) => (copy.AreaOffsetBytes, 4096),
        ("text", { } copy) => (copy.AreaOffsetBytes + copy.Location!.Value.OffsetBytes, 4096),
        ("area", { } copy) => (copy.AreaOffsetBytes, copy.AreaSizeBytes),
        _ => region switch
        {
            "label" => (0, 4096),
            "slots" => (Start(SpecialVolumes.Metadata) + SlotGeometry.OffsetBytes(1), MiB),
            "ids" => (Domain.IdsOffset, MiB),
            "lease" => (Start(SpecialVolumes.Leases) + Domain.SpmLeaseOffset, MiB),
            "volume-lease" => (Start(SpecialVolumes.Leases) + SlotGeometry.LeaseOffsetBytes(1), MiB),
            "superblocks" => (Domain.SpmOffset, MiB),
            "maps" => (Domain.SpmOffset + Domain.Layout.ActivationMaps.OffsetBytes, MiB),
            "journal" => (Domain.SpmOffset + Domain.Layout.Journal.OffsetBytes, Domain.Layout.Journal.SizeBytes),
            "spm" => (Domain.SpmOffset, 128 * MiB),
            _ => throw new ArgumentException(region),
        },
    };

    long Start(SpecialVolume special) => StorageDomain.Place(Domain.Group, special.Name)!.Value.Offset;
}
