using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Leases;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Repair;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Offline;

public sealed class DomainRepairTests
{
    public static MatrixTheoryData<string, bool> Damage { get; } = new(
    [
        "label", "header1", "header2", "text1", "text2", "header1 header2", "text1 text2", "area1 area2", "label area1",
        "label area1 header2", "label area1 area2 slots", "slots", "ids", "lease", "superblocks", "maps", "journal",
        "header1 header2 journal", "volume-lease",
    ], [false, true]);

    readonly List<Patch> saved = [];

    [Theory]
    [MemberData(nameof(Damage))]
    [Trait("sweep", "sim")]
    public async Task R49_every_disk_returns_wherever_the_repair_is_killed(string regions, bool withGarbage)
    {
        var pool = await RepairFixture.CreateAsync();
        var damaged = await pool.DamageAsync(regions, withGarbage);
        var archive = regions.Contains("slots") ? await RepairFixture.ArchiveAsync(pool.Lun) : pool.Outdated;
        for (var (writes, died) = (0, true); died; writes += Sweep.Stride(31))
        {
            var killed = damaged.Copy();
            killed.DiesAfter = withGarbage ? writes : null;
            died = await TestDomain.DiesAsync(() => RepairAsync(killed, [archive]));
            var lun = killed.Copy();
            Assert.Empty(await RepairAsync(lun, [archive]));
            await AssertIntactAsync(pool, lun);
        }
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(3, true)]
    public async Task R41_a_repair_keeps_the_pool_version(int version, bool areBothLost)
    {
        var lun = (await RepairFixture.CreateAsync()).Lun.Copy();
        var domain = await PoolDomain.OpenAsync(lun);
        await new HostRecordStore(domain).PublishAsync(sequence => new HostRecord(
            domain.Superblock.Pool, 7, 1, sequence, Guid.Empty, Guid.Empty, "h7", "http://h7", $"1.{version + 3}.0",
            WatchdogKind.None, 0, 1), 7);
        var sector = new byte[lun.SectorSize];
        await domain.Spm.WriteAsync(SpmLayout.SuperblockOffsetBytes, sector);
        if (!areBothLost)
        {
            (domain.Superblock with { Version = version }).Format(sector);
        }
        await domain.Spm.WriteAsync(SpmLayout.SuperblockCopyOffsetBytes, sector);

        lun = lun.Copy();
        Assert.Empty(await RepairAsync(lun, []));

        var repaired = await PoolDomain.OpenAsync(lun.Copy());
        Assert.Equal((version, Formats.RecordError.None), (repaired.Superblock.Version, repaired.SuperblockError));
    }

    [Theory]
    [InlineData(4096, "label header1 header2 ids lease")]
    [InlineData(512, "label text1 text2")]
    [InlineData(512, "spm")]
    public async Task A_repair_needs_no_archive_and_saves_every_sector_that_it_changes(int sectorSize, string regions)
    {
        var pool = await RepairFixture.CreateAsync(sectorSize);
        var damaged = (await pool.DamageAsync(regions, withGarbage: true)).Resized(11L << 30);
        var lun = damaged.Copy();
        Assert.Empty(await RepairAsync(lun, []));
        await AssertIntactAsync(pool, lun.Copy());

        Assert.Equal(lun.Writes, saved.Count);
        saved.Reverse();
        saved.ForEach(patch => lun.Poke(patch.OffsetBytes, patch.Before));
        Assert.All(saved, one => Assert.True(
            damaged.Peek(one.OffsetBytes, one.Before.Length).SequenceEqual(lun.Peek(one.OffsetBytes, one.Before.Length))));
    }

    [Fact]
    public async Task R49_outdated_metadata_is_written_only_after_its_losses_are_accepted()
    {
        var pool = await RepairFixture.CreateAsync();
        var lun = await pool.DamageAsync("label area1 area2 journal", withGarbage: false);
        Assert.Contains($"{pool.Later}", (await Assert.ThrowsAsync<Refusal>(() => RepairAsync(lun, [pool.Outdated]))).Message);
        Assert.Equal(0, lun.Writes);

        await RepairAsync(lun, [pool.Outdated], acceptsLoss: true);
        Assert.Single(await RepairFixture.DisksAsync(lun));
    }

    [Fact]
    public async Task A_journal_that_cannot_be_replayed_does_not_block_the_next_SPM()
    {
        var pool = await RepairFixture.CreateAsync();
        var term = await TestDomain.LeadAsync(pool.Lun, epoch: 3);
        await term.CreateAsync();
        await term.EndAsync();
        var lun = await pool.DamageAsync("area1 area2", withGarbage: false);
        await RepairAsync(lun, [pool.Outdated], acceptsLoss: true);
        await (await TestDomain.LeadAsync(lun, epoch: 9)).EndAsync();
        Assert.Single(await RepairFixture.DisksAsync(lun));
    }

    [Fact]
    public async Task A_slot_that_no_archive_has_is_a_guess_and_its_disk_is_named_as_lost()
    {
        var pool = await RepairFixture.CreateAsync();
        var lun = await pool.DamageAsync("slots", withGarbage: true);
        Assert.Contains($"{pool.Later}", Assert.Single(await RepairAsync(lun, [pool.Outdated])));
        var slot = (await new LunReader(lun).ViewAsync()).Find(pool.Later)!.Slot!;
        Assert.Equal((VolumeLegality.Illegal, VolumeFormat.Raw), (slot.Legality, slot.Format));
    }

    [Fact]
    public async Task An_archived_slot_is_not_used_after_a_snapshot_or_the_extend_of_a_raw_disk()
    {
        var pool = await RepairFixture.CreateAsync();
        var archive = await RepairFixture.ArchiveAsync(pool.Lun);
        var term = await TestDomain.LeadAsync(pool.Lun, epoch: 3);
        await term.ExtendAsync(new(1, Guid.NewGuid(), 1), pool.Later, 256 << 20);
        await term.Creation.CreateAsync(TestTerm.Request(Guid.NewGuid()) with { Parent = pool.Outdated.Slots.Keys.Single() });
        await term.EndAsync();
        Assert.Empty(archive.SlotsValidIn(term.Term.Volumes.Group));
    }

    [Fact]
    public async Task The_archive_of_another_domain_is_not_written()
    {
        var archive = (await RepairFixture.CreateAsync()).Outdated;
        var (empty, other) = (new MemoryLun(), await TestDomain.LunAsync(Guid.NewGuid()));
        await Assert.ThrowsAsync<Refusal>(() => RepairAsync(empty, [archive], acceptsLoss: true));
        Assert.Equal(0, empty.Writes);

        await other.Data.ZeroAsync(0, 200 << 20, mayPunch: true);
        await RepairAsync(other, [archive]);
        Assert.NotEqual(TestDomain.Uuid, (await PoolDomain.OpenAsync(other)).Uuid);
    }

    [Fact]
    public async Task R49_only_the_label_is_written_while_a_host_holds_its_id()
    {
        var pool = await RepairFixture.CreateAsync();
        var (sector, free) = (new byte[512], LockspaceFormat.Fresh(pool.Domain.Geometry, LeaseName.Of(pool.Domain.Lockspace), 1));
        (free with { OwnerId = 1, OwnerGeneration = 1, Timestamp = 7, Resource = LeaseName.Of("h1") }).Format(sector);
        pool.Lun.Poke(pool.Domain.IdsOffset, sector);
        var lun = await pool.DamageAsync("label header1 slots lease", withGarbage: false);

        Assert.Contains("host id 1", (await Assert.ThrowsAsync<Refusal>(() => RepairAsync(lun, []))).Message);
        Assert.Equal((1, 512), (lun.Writes, Assert.Single(saved).OffsetBytes));
    }

    [Fact]
    public async Task A_node_keeps_a_bounded_archive_that_outlasts_the_slots_and_warns_of_a_lost_label()
    {
        var (pool, clock, directory) = (await RepairFixture.CreateAsync(), new ManualClock(), Directory.CreateTempSubdirectory());
        var watch = new MetadataWatch(pool.Domain, directory.FullName, clock, new ListLogger());
        for (var epoch = 3ul; epoch < 5 + ArchiveFiles.Retained; epoch++)
        {
            await watch.PollAsync();
            await pool.Domain.Slots.WriteAsync(SlotGeometry.OffsetBytes(1), new byte[64 << 10]);
            await (await TestDomain.LeadAsync(pool.Lun, epoch)).EndAsync();
            clock.Pass(TimeSpan.FromSeconds(3));
        }
        Assert.Empty(watch.Warnings);
        pool.Lun.Poke(512, new byte[8]);
        await watch.PollAsync();
        var archives = ArchiveFiles.Search(directory.FullName, Assert.Fail).ToList();
        directory.Delete(recursive: true);

        Assert.Contains("spm domain repair", Assert.Single(watch.Warnings).Text);
        Assert.Equal(Enumerable.Repeat(2, ArchiveFiles.Retained), archives.Select(archive => archive.Slots.Count));
        var flipped = archives[0].Format();
        flipped[0] ^= 1;
        Assert.Contains("checksum", Assert.Throws<Refusal>(() => MetadataArchive.Parse("file", flipped)).Message);
    }

    static async Task AssertIntactAsync(RepairFixture pool, MemoryLun lun)
    {
        Assert.Equal(await RepairFixture.DisksAsync(pool.Lun), await RepairFixture.DisksAsync(lun));
        Assert.DoesNotContain((await DomainCheck.RunAsync(lun)).Findings, finding => !finding.Ok);
        var lease = StorageDomain.Place(pool.Domain.Group, "leases")!.Value.Offset + SlotGeometry.LeaseOffsetBytes(1);
        Assert.Equal(pool.Lun.Peek(lease, 4096), lun.Peek(lease, 4096));
        var next = await TestDomain.LeadAsync(lun, epoch: 9);
        await next.EndAsync();
        Assert.Empty(next.Term.Notes);
    }

    /// <returns>The volumes that are named as lost.</returns>
    async Task<List<string>> RepairAsync(MemoryLun lun, MetadataArchive[] archives, bool acceptsLoss = false)
    {
        Task<RepairPlan> PlanAsync() => RepairPlan.CreateAsync(lun, [], archives, TimeProvider.System);
        var repair = new DomainRepair(TimeProvider.System, saved.AddRange, _ => { }) { AcceptsLoss = acceptsLoss };
        await repair.RunAsync(await PlanAsync(), PlanAsync, CancellationToken.None);
        var after = await PlanAsync();
        Assert.Empty(after.Steps);
        return await after.FindLostAsync();
    }
}
