using LvmMetadata.Tests.Support;
using OvirtSpm.LvmMetadata;
using OvirtSpm.LvmMetadata.OnDisk;
using OvirtSpm.LvmMetadata.Store;

namespace LvmMetadata.Tests;

public sealed class DeposedWriterTests
{
    [Theory]
    [InlineData(0, 0, typeof(CommitOutcome.NotIssued))]
    [InlineData(1, 1, typeof(CommitOutcome.Unknown))]
    [InlineData(2, 2, typeof(CommitOutcome.Unknown))]
    [InlineData(3, 2, typeof(CommitOutcome.Committed))]
    public async Task R34_a_writer_that_is_deposed_writes_no_further_header_and_acknowledges_nothing(int reads, int headers, Type outcome)
    {
        const int Texts = 2;
        var pv = await Lab.NewGroupAsync();
        var store = await Lab.LeadAsync(pv, 2);
        pv.Journal.Clear();
        Assert.IsType(outcome, await store.CommitAsync(Lab.Create(store.Current, "new", 2), new DeposedAfter(reads), "create"));
        Assert.Equal(Texts + headers, pv.Journal.Count(io => io.Kind == PvIoKind.Write));
    }

    [Theory]
    [InlineData(5000)]
    [InlineData(1 << 20)]
    [InlineData(7 << 20)]
    public void R35_three_takeovers_from_one_text_write_to_different_places_whichever_of_them_are_interim(int size)
    {
        var ring = new MetadataRing(128 << 20, 512);
        for (var at = ring.FirstBytes; at + size <= ring.LastBytes; at += 61 * ring.Alignment)
        {
            var (live, spared) = (new TextLocation(at, size, 1, 0), ring.Spare(at, size));
            RingPiece First(int epoch, bool isInterim)
            {
                var place = ring.Next(live, size, (ulong)epoch, isInterim ? spared : [])!.Value;
                return new(place, place + size);
            }

            foreach (var epoch in Enumerable.Range(2, 8))
            {
                Assert.DoesNotContain(spared, First(epoch, true).Overlaps);
                foreach (var (later, isFirstInterim, isLaterInterim) in
                    from step in Enumerable.Range(1, 2)
                    from kinds in Enumerable.Range(0, 4)
                    select (epoch + step, kinds > 1, kinds % 2 == 1))
                {
                    Assert.False(First(epoch, isFirstInterim).Overlaps(First(later, isLaterInterim)), $"at {at}, epochs {epoch}, {later}");
                }
            }
        }
    }

    /// <param name="reads">How many reads of the term sector still find this term.</param>
    private sealed class DeposedAfter(int reads) : IWriteGuard
    {
        public ulong Epoch => 2;

        public bool MayWrite() => true;

        public ValueTask<string?> ConfirmAsync() => ConfirmTermAsync();

        public ValueTask<string?> ConfirmTermAsync() => new(reads-- > 0 ? null : "deposed");
    }
}
