using LvmMetadata.Tests.Support;
using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Store;

namespace LvmMetadata.Tests;

/// <summary>Reads that overlap commits.</summary>
public sealed class BusyWriterTests : IAsyncLifetime
{
    private MemoryPv pv = null!;
    private MetadataStore store = null!;
    private int textReads;

    public async ValueTask InitializeAsync()
    {
        pv = await Lab.NewGroupAsync(areaBytes: 1 << 20);
        store = await Lab.LeadAsync(pv, 2);
        await store.CommitAsync(Lab.Create(store.Current, "v", 1, tagBytes: 100_000), new TestGuard(2), "fill");
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task R56_a_read_finishes_although_a_commit_precedes_each_of_its_requests(int commits)
    {
        var atCall = store.Current.Version;
        BeforeEachRead(_ => Commit(commits));

        var read = await MetadataReader.ReadAsync([pv], verifiesAll: false);

        Assert.True(read.Group!.Version > atCall);
        Assert.Equal(2, textReads);
    }

    [Fact]
    public async Task R56_a_later_commit_proves_that_a_text_has_reached_every_copy()
    {
        BeforeEachRead(_ => Commit(1));
        Assert.NotNull((await MetadataReader.ReadAsync([pv])).StaleCopy);

        var read = await MetadataReader.SettleAsync(() => MetadataReader.ReadAsync([pv]));

        Assert.Null(read.StaleCopy);
        Assert.Null(read.Problem);
    }

    [Fact]
    public async Task R56_neither_the_same_commit_nor_another_epoch_proves_that()
    {
        var first = await ReadWithOldSecondHeaderAsync(() => Commit(1));
        Assert.NotNull(first.SettledBy(await MetadataReader.ReadAsync([pv])).StaleCopy);

        var later = await ReadWithOldSecondHeaderAsync(() => Lab.LeadAsync(pv, 3).GetAwaiter().GetResult());
        Assert.Same(later, first.SettledBy(later));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public async Task A_text_that_both_headers_name_is_read_twice_only_to_verify_both_copies(bool verifiesAll, int texts)
    {
        BeforeEachRead(_ => { });

        var read = await MetadataReader.ReadAsync([pv], verifiesAll: verifiesAll);

        Assert.All(read.Copies, copy => Assert.IsType<CopyState.Current>(copy.State));
        Assert.Equal(texts, textReads);
        Assert.False(await MetadataReader.PollAsync([pv], read));
    }

    [Fact]
    public async Task A_damaged_first_text_is_reported_and_the_second_one_is_used()
    {
        var first = (await MetadataReader.ReadAsync([pv])).Copies[0];
        pv.Poke(first.AreaOffsetBytes + first.Location!.Value.OffsetBytes + 9000, [0xFF]);

        var read = await MetadataReader.ReadAsync([pv], verifiesAll: false);

        Assert.IsType<CopyState.BadText>(read.Copies[0].State);
        Assert.Equal(store.Current.Version, read.Group!.Version);
    }

    [Fact]
    public async Task R56_a_text_that_is_overwritten_during_the_read_is_replaced_by_a_newer_one()
    {
        BeforeEachRead(io => Commit(IsText(io) && textReads == 1 ? 45 : 0));

        var read = await MetadataReader.ReadAsync([pv], verifiesAll: false);

        Assert.Equal(store.Current.Version, read.Group!.Version);
        Assert.Null(read.Problem);
    }

    [Fact]
    public async Task A_reader_whose_text_is_overwritten_every_time_reports_slow_storage_and_no_damage()
    {
        BeforeEachRead(io => Commit(IsText(io) ? 23 : 0));

        var failed = await Assert.ThrowsAsync<IOException>(async () => await MetadataReader.ReadAsync([pv]));

        Assert.Contains("try again", failed.Message, StringComparison.Ordinal);
    }

    private static bool IsText(PvIo io) => io.Length > 4096;

    private async Task<VolumeGroupRead> ReadWithOldSecondHeaderAsync(Action write)
    {
        var (at, header) = ((await MetadataReader.ReadAsync([pv])).Copies[1].AreaOffsetBytes, new byte[512]);
        pv.Peek(at, header);
        write();
        pv.Poke(at, header);
        return await MetadataReader.ReadAsync([pv]);
    }

    /// <summary>The hook is not called for the requests of its own commits.</summary>
    private void BeforeEachRead(Action<PvIo> act) => pv.Before = io =>
    {
        var hook = pv.Before;
        pv.Before = null;
        textReads += IsText(io) ? 1 : 0;
        act(io);
        pv.Journal.Clear();
        pv.Before = hook;
    };

    private void Commit(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var commit = store.CommitAsync(new VolumeGroupDraft(store.Current), new TestGuard(2), "busy");
            Assert.IsType<CommitOutcome.Committed>(commit.AsTask().GetAwaiter().GetResult());
        }
    }
}
