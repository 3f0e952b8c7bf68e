using OvirtSpm.Contracts;
using OvirtSpm.LvmMetadata.Store;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

/// <summary>A pool with free space whose metadata reaches its limit. Tags stand in for the segments of many years.</summary>
public sealed class MetadataRoomTests : IAsyncLifetime
{
    const long Extent = 128L << 20;

    TestTerm term = null!;
    MetadataRoom room;

    /// <summary>They are adjacent, so the first two need a new segment to grow.</summary>
    Guid first, second, third;

    public async ValueTask InitializeAsync()
    {
        var lun = new MemoryLun();
        await TestDomain.Creator(lun).CreateAsync(
            new DomainOptions(TestDomain.Uuid, IoTimeoutSeconds: 1, WatchdogTimeoutSeconds: 0) { MetadataAreaBytes = 2 << 20 });
        term = await TestDomain.LeadAsync(lun);
        (first, second, third) = (await term.CreateAsync(), await term.CreateAsync(), await term.CreateAsync());
        await term.Domain.ReadMetadataAsync();
        room = term.Domain.Room!.Value;
    }

    public async ValueTask DisposeAsync() => await term.EndAsync();

    [Fact]
    public async Task The_last_percent_of_the_metadata_is_for_running_guests()
    {
        await FillAsync(room.CommonBytes - 1500);
        await term.CreateAsync();
        await FillAsync(room.CommonBytes);

        Assert.Contains("reserved for running guests", await NoSpaceAsync(() => term.CreateAsync()), StringComparison.Ordinal);
        await NoSpaceAsync(() => ExtendAsync(first, 2, byGuest: false));
        await NoSpaceAsync(() => term.Trim.TrimAsync(new TrimRequest()));
        await ExtendAsync(first, 2, byGuest: true);
        // This adds no segment.
        await ExtendAsync(first, 3, byGuest: false);
    }

    [Fact]
    public async Task When_guests_are_refused_a_takeover_still_works_and_deleting_a_disk_lets_them_grow()
    {
        await FillAsync(room.GuestBytes);
        var message = await NoSpaceAsync(() => ExtendAsync(first, 2, byGuest: true));
        Assert.Contains("Delete disks", message, StringComparison.Ordinal);
        Assert.DoesNotContain("reserved", message, StringComparison.Ordinal);

        await term.EndAsync();
        term = await TestDomain.LeadAsync(term.Lun, epoch: 10);
        await term.Removal.DeleteAsync($"{third}");

        await ExtendAsync(first, 2, byGuest: true);
    }

    [Fact]
    public async Task An_extend_that_does_not_fit_fails_no_other_change_of_its_commit()
    {
        await FillAsync(room.GuestBytes - 150);

        await term.Term.CommitAsync("two extends", "nothing was extended", draft =>
        {
            var fits = draft.Extend($"{first}", 2, isForGuest: true);
            Assert.IsType<LvmMetadata.Edit.EditOutcome.MetadataFull>(draft.Extend($"{second}", 2, isForGuest: true));
            return fits;
        });

        Assert.Equal([2, 1], new[] { first, second }.Select(volume => term.Term.Worker.Current.Find($"{volume}")!.ExtentCount));
    }

    [Fact]
    public async Task Tags_that_exceed_the_limit_are_refused_for_lack_of_space_and_the_term_continues()
    {
        await NoSpaceAsync(() => FillAsync(room.LimitBytes + 100));

        await term.CreateAsync();
    }

    [Theory]
    [InlineData(0.49, null)]
    [InlineData(0.51, WarningReply.Care)]
    [InlineData(0.991, WarningReply.Bad)]
    public async Task Every_host_warns_from_half_of_the_limit(double share, string? severity)
    {
        await FillAsync((long)(room.LimitBytes * share));
        var host = await PoolDomain.OpenAsync(term.Lun.OpenAgain());
        await host.ReadMetadataAsync();

        var warning = new MetadataWatch(host, "unused", TimeProvider.System, new ListLogger()).Warnings.SingleOrDefault();

        Assert.Equal(severity, warning?.Level);
    }

    static async Task<string> NoSpaceAsync(Func<Task> request)
    {
        var refusal = await Assert.ThrowsAsync<Refusal>(request);
        Assert.Equal(RefusalCode.NoSpace, refusal.Code);
        Assert.Contains("LVM metadata", refusal.Message, StringComparison.Ordinal);
        return refusal.Message;
    }

    Task ExtendAsync(Guid volume, long extents, bool byGuest) =>
        term.Extension.ExtendAsync(new ExtendVolumeRequest(extents * Extent, 1, 1, 2, ByPerson: !byGuest) { Volume = $"{volume}" });

    /// <summary>Adds tags until the text has this size, give or take a few bytes.</summary>
    async Task FillAsync(long textBytes)
    {
        const int QuotesAndComma = 4, TagBytes = 1000;
        // The first commit gives the text the description that the second one has.
        var group = await term.Term.CommitAsync("fill", "nothing was filled", draft => draft.ChangeVgTags([], [$"{Guid.NewGuid()}"]));
        var tags = Enumerable.Repeat('t', (int)(textBytes - group.TextLength)).Chunk(TagBytes)
            .Select((chunk, index) => $"{group.Seqno}.{index}.".PadRight(Math.Max(0, chunk.Length - QuotesAndComma), 't'));
        await term.Term.CommitAsync("fill", "nothing was filled", draft => draft.ChangeVgTags([], tags));
    }
}
