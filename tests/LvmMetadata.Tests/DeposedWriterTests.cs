using LvmMetadata.Tests.Support;
using OvirtSpm.LvmMetadata;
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

    /// <param name="reads">How many reads of the term sector still find this term.</param>
    private sealed class DeposedAfter(int reads) : IWriteGuard
    {
        public ulong Epoch => 2;

        public bool MayWrite() => true;

        public ValueTask<string?> ConfirmAsync() => ConfirmTermAsync();

        public ValueTask<string?> ConfirmTermAsync() => new(reads-- > 0 ? null : "deposed");
    }
}
