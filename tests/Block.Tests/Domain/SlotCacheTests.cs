using OvirtSpm.Block.Tests.Activation;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Domain;

public sealed class SlotCacheTests
{
    [Theory]
    [InlineData("list")]
    [InlineData("describe by name")]
    [InlineData("describe by disk id")]
    [InlineData("describe by prefix")]
    [InlineData("check")]
    [InlineData("list snapshots")]
    [InlineData("activate")]
    [InlineData("guest operation")]
    public async Task A_request_reads_as_many_slots_among_many_volumes_as_among_few(string request)
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var disk = await CreateAsync(term, "db");
        var host = await TestHost.JoinAsync(term.Lun.OpenAgain(), 2);
        var volumes = host.Volumes();
        Func<Task> ask = request switch
        {
            "list" => () => volumes.Reading.AnswerAsync(new ListVolumesRequest(), null, default),
            "describe by name" => () => volumes.Reading.AnswerAsync(new GetVolumeRequest("db"), null, default),
            "describe by disk id" => () => volumes.Reading.AnswerAsync(new GetVolumeRequest($"{disk.Slot!.Image}"), null, default),
            "describe by prefix" => () => volumes.Reading.AnswerAsync(new GetVolumeRequest(disk.Name[..8]), null, default),
            "check" => () => volumes.Reading.AnswerAsync(new CheckVolumeRequest("db"), null, default),
            "list snapshots" => () => volumes.Reading.AnswerAsync(new ListSnapshotsRequest("db"), null, default),
            "activate" => ActivateAsync,
            _ => volumes.Layers.ReadAsync,
        };

        var amongFew = await MeasureAsync(others: 2);

        Assert.InRange(amongFew, 1, 20);
        Assert.Equal(amongFew, await MeasureAsync(others: 30));

        async Task ActivateAsync()
        {
            await volumes.ActivateAsync("db", readOnly: false, exclusive: false);
            await volumes.DeactivateAsync("db", force: false);
        }

        async Task<int> MeasureAsync(int others)
        {
            for (var other = 0; other < others; other++)
            {
                await CreateAsync(term, $"other-{others}-{other}");
            }
            await volumes.Layers.ReadAsync();
            await RenameAsync(term, disk, "db");
            return await CountSlotsAsync(host.Domain, ask);
        }
    }

    [Fact]
    public async Task The_volumes_are_joined_again_only_if_the_slot_that_was_announced_last_has_changed()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var disk = await CreateAsync(term, "db");
        var host = await PoolDomain.OpenAsync(term.Lun.OpenAgain());
        await RenameAsync(term, disk, "mail");

        var first = await LunReader.ViewAsync(host);
        Assert.Same(first, await LunReader.ViewAsync(host));

        // The announced write may land at any time.
        await WriteUnannouncedAsync(term.Domain, disk, "late");
        Assert.Equal("late", (await LunReader.ViewAsync(host)).Find(disk.Uuid)!.Alias);
    }

    [Fact]
    public async Task The_names_of_the_hosts_are_read_only_for_a_volume_that_is_in_use()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await CreateAsync(term, "db");
        await CreateAsync(term, "idle");
        var host = await TestHost.JoinAsync(term.Lun.OpenAgain(), 2);
        await host.Volumes().ActivateAsync("db", readOnly: false, exclusive: false);
        var view = await LunReader.ViewAsync(host.Domain);
        var reads = 0;
        ((MemoryLun)host.Domain.Lun).BeforeRead = _ => Interlocked.Increment(ref reads);

        Assert.Null((await LunReader.DescribeAsync(view, "idle")).ActiveHosts);
        Assert.Equal(1, reads);
        Assert.NotNull(Assert.Single((await LunReader.DescribeAsync(view, "db")).ActiveHosts!).Name);
    }

    [Fact]
    public async Task A_disk_whose_slots_lie_apart_is_read_without_the_slots_between()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var (disk, top) = (await CreateAsync(term, "db"), Guid.NewGuid());
        for (var other = 0; other < 10; other++)
        {
            await CreateAsync(term, $"other-{other}");
        }
        await term.Creation.CreateAsync(new($"{top}", $"{disk.Slot!.Image}", 0, "cow", "top", true) { Parent = disk.Name });
        var host = await PoolDomain.OpenAsync(term.Lun.OpenAgain());

        Assert.Equal(2, await CountSlotsAsync(host, () => LunReader.ViewAsync(host, $"{top}")));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(SlotChanges.Capacity - 1)]
    [InlineData(SlotChanges.Capacity)]
    [InlineData(SlotChanges.Capacity + 1)]
    public async Task R54_a_change_is_seen_however_many_others_follow_it(int later)
    {
        var (term, host, disk) = await WarmAsync();
        var other = await CreateAsync(term, "other");
        await RenameAsync(term, disk, "renamed");
        for (var change = 0; change < later; change++)
        {
            await RenameAsync(term, other, "last");
        }

        Assert.Equal("last renamed", await NamesAsync(host));
    }

    [Fact]
    public async Task R54_a_host_that_reads_before_each_write_of_the_SPM_sees_what_is_on_the_LUN()
    {
        var (term, host, disk) = await WarmAsync();
        List<(string Stored, string Seen)> moments = [];
        term.Lun.BeforeWrite = async (_, _) => moments.Add((await StoredNamesAsync(term.Lun), await NamesAsync(host)));

        await RenameAsync(term, disk, "renamed");
        await RenameAsync(term, await CreateAsync(term, "other"), "second");
        await term.Removal.DeleteAsync(disk.Name, null, wipe: false, discard: false);
        var heir = await CreateAsync(term, "heir");

        Assert.Equal(disk.Tags.Slot, heir.Tags.Slot);
        Assert.Contains(moments, moment => moment.Stored == "renamed second");
        Assert.All(moments, moment => Assert.Equal(moment.Stored, moment.Seen));
        Assert.Equal("heir second", await NamesAsync(host));
    }

    [Fact]
    public async Task R54_a_volume_that_was_created_again_under_its_UUID_does_not_inherit_the_former_slot()
    {
        var (term, host, disk) = await WarmAsync();
        await term.Removal.DeleteAsync(disk.Name, null, wipe: false, discard: false);
        await term.Creation.CreateAsync(new(disk.Name, $"{disk.Slot!.Image}", 1L << 30, "cow", "again", true));

        Assert.Equal("again", await NamesAsync(host));
    }

    [Fact]
    public async Task R54_nothing_is_kept_during_or_after_the_term_of_an_SPM_that_announces_no_changes()
    {
        var (term, host, disk) = await WarmAsync();
        await term.EndAsync();
        var announced = term.Lun.Peek(ChangesAt(host), host.SectorSize);
        var earlierRelease = await TestDomain.LeadAsync(term.Lun.OpenAgain(), epoch: 3);
        term.Lun.Poke(ChangesAt(host), announced);

        foreach (var name in (string[])["first", "second"])
        {
            await WriteUnannouncedAsync(host, disk, name);
            Assert.Equal(name, await NamesAsync(host));
        }
        await WriteUnannouncedAsync(host, disk, "third");
        await earlierRelease.EndAsync();
        await TestDomain.LeadAsync(term.Lun.OpenAgain(), epoch: 4);

        Assert.Equal("third", await NamesAsync(host));
        Assert.Equal(0, await CountSlotsAsync(host, () => NamesAsync(host)));
    }

    [Fact]
    public async Task R54_a_damaged_announcement_has_all_slots_read()
    {
        var (term, host, disk) = await WarmAsync();
        await RenameAsync(term, disk, "renamed");
        term.Lun.Poke(ChangesAt(host) + 24, [0]);

        Assert.Equal("renamed", await NamesAsync(host));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task R54_a_failed_write_of_a_change_ends_the_term_because_it_may_still_land(int failing)
    {
        var (term, _, disk) = await WarmAsync();
        var writes = 0;
        term.Lun.BeforeWrite = (_, _) => writes++ == failing ? throw new IOException("the path failed") : Task.CompletedTask;

        await Assert.ThrowsAsync<IOException>(() => RenameAsync(term, disk, "renamed"));

        Assert.False(term.Term.Fence.MayWrite());
    }

    [Fact]
    public async Task What_another_program_wrote_is_found_by_a_request_for_that_disk()
    {
        var (_, host, disk) = await WarmAsync();
        await WriteUnannouncedAsync(host, disk, "foreign");
        Assert.Equal("foreign", (await LunReader.ViewAsync(host, disk.Name)).Find(disk.Name).Alias);
        Assert.Equal(RefusalCode.NotFound, (await Assert.ThrowsAsync<Refusal>(FindByFormerNameAsync)).Code);
        Assert.Equal("foreign", await NamesAsync(host));

        async Task FindByFormerNameAsync() => (await LunReader.ViewAsync(host, "db")).Find("db");
    }

    [Fact]
    public async Task The_archive_reads_only_new_slots_after_a_commit_and_all_of_them_once_a_minute()
    {
        var (term, host, disk) = await WarmAsync();
        var (clock, directory) = (new ManualClock(), Directory.CreateTempSubdirectory());
        var watch = new MetadataWatch(host, directory.FullName, clock, new ListLogger());
        await watch.PollAsync();
        await WriteUnannouncedAsync(host, disk, "foreign");
        await CreateAsync(term, "other");

        clock.Pass(TimeSpan.FromSeconds(3));
        var afterCommit = await CountSlotsAsync(host, watch.PollAsync);
        clock.Pass(TimeSpan.FromSeconds(57));
        var afterMinute = await CountSlotsAsync(host, watch.PollAsync);
        directory.Delete(recursive: true);

        Assert.Equal((1, 2), (afterCommit, afterMinute));
        Assert.Equal("foreign other", await NamesAsync(host));
    }

    [Fact]
    public async Task In_a_pool_of_240_hosts_a_follower_rereads_all_slots_once_an_hour()
    {
        var (_, host, _) = await WarmAsync();
        var (clock, directory) = (new ManualClock(), Directory.CreateTempSubdirectory());
        var watch = new MetadataWatch(host, directory.FullName, clock, new ListLogger()) { CountHosts = () => 240 };
        await watch.PollAsync();

        clock.Pass(TimeSpan.FromMinutes(59));
        var before = await CountSlotsAsync(host, watch.PollAsync);
        clock.Pass(TimeSpan.FromMinutes(1));
        var after = await CountSlotsAsync(host, watch.PollAsync);
        directory.Delete(recursive: true);

        Assert.Equal((0, 1), (before, after));
    }

    /// <returns>An SPM, and another host that has read the slot of the disk "db".</returns>
    static async Task<(TestTerm Term, PoolDomain Host, VolumeInfo Disk)> WarmAsync()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var disk = await CreateAsync(term, "db");
        var host = await PoolDomain.OpenAsync(term.Lun.OpenAgain());
        Assert.Equal("db", await NamesAsync(host));
        return (term, host, disk);
    }

    static Task<VolumeInfo> CreateAsync(TestTerm term, string name) =>
        term.Creation.CreateAsync(new($"{Guid.NewGuid()}", $"{Guid.NewGuid()}", 1L << 30, "cow", name, true));

    static Task RenameAsync(TestTerm term, VolumeInfo disk, string name) =>
        term.Term.Volumes.ChangeSlotAsync(disk.Tags.Slot!.Value, disk.Uuid, slot => slot with { Description = DiskAlias.Describe(name) });

    static Task WriteUnannouncedAsync(PoolDomain domain, VolumeInfo disk, string name) => new SlotStore(domain.Slots, domain.Uuid)
        .WriteAsync(disk.Tags.Slot!.Value, disk.Uuid, disk.Slot! with { Description = DiskAlias.Describe(name) });

    static async Task<string> NamesAsync(PoolDomain host) => Names(await LunReader.ViewAsync(host));

    static async Task<string> StoredNamesAsync(MemoryLun lun) => Names(await new LunReader(lun.OpenAgain()).ViewAsync());

    static string Names(DomainView view) => string.Join(' ', view.Volumes.Select(volume => volume.Alias).Order(StringComparer.Ordinal));

    static long ChangesAt(PoolDomain domain) => domain.SpmOffset + SpmLayout.SlotChangesOffsetBytes;

    static async Task<int> CountSlotsAsync(PoolDomain host, Func<Task> work)
    {
        var (lun, bytes) = ((MemoryLun)host.Lun, 0);
        var (start, length) = StorageDomain.Place(host.Group, SpecialVolumes.Metadata.Name)!.Value;
        lun.AfterRead = (offset, count) => Interlocked.Add(ref bytes, offset >= start && offset < start + length ? count : 0);
        await work();
        lun.AfterRead = null;
        return bytes / SlotGeometry.StrideBytes;
    }
}
