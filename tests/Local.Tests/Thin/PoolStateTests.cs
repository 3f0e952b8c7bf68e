using OvirtSpm.Storage.LvmThin;

namespace OvirtSpm.Local.Tests.Thin;

/// Lines as the kernel's pool printed them (6.1).
public class PoolStateTests
{
    const string Table = "254:1 254:2 128 0 0";

    [Fact]
    public void A_pool_says_what_it_has_used()
    {
        var state = PoolState.Parse(Table, "4 215/2048 10/26624 - rw discard_passdown queue_if_no_space - 1024 ")!;
        Assert.Equal(new PoolState(64 << 10, 10 * (64 << 10), 26624L * (64 << 10), 215 * 4096, 2048 * 4096, IsWritable: true, FailsWhenFull: false, NeedsCheck: false), state);
    }

    [Theory]
    [InlineData("4 215/2048 26624/26624 - out_of_data_space discard_passdown queue_if_no_space - 1024", true, false, false)]
    [InlineData("4 215/2048 0/26624 - rw discard_passdown error_if_no_space - 1024", true, true, false)]
    [InlineData("4 215/2048 0/26624 - ro discard_passdown queue_if_no_space needs_check 1024", false, false, true)]
    [InlineData("Fail", false, true, true)]
    public void Its_mode_says_whether_it_may_be_written(string status, bool isWritable, bool failsWhenFull, bool needsCheck)
    {
        var state = PoolState.Parse(Table, status)!;
        Assert.Equal((isWritable, failsWhenFull, needsCheck), (state.IsWritable, state.FailsWhenFull, state.NeedsCheck));
    }

    [Theory]
    [InlineData("254:0 2048", "")]
    [InlineData(Table, "1 2 3")]
    [InlineData(Table, "")]
    public void What_is_no_pool_is_none(string table, string status) => Assert.Null(PoolState.Parse(table, status));
}
