using OvirtSpm.DataPath.Nbd;

namespace OvirtSpm.DataPath.Tests.Nbd;

/// <summary>The connections of a node share one limit for their buffers, and none waits for another.</summary>
public sealed class NbdBudgetTests
{
    const long MiB = 1 << 20;

    readonly NbdBudget budget = new(8 * MiB);

    [Fact]
    public void Connections_whose_writes_never_end_leave_each_other_one_a_request()
    {
        var admitted = Enumerable.Range(0, 4).Select(_ => CountAdmitted(Connect(), 2 * MiB)).ToList();

        Assert.Equal([4, 1, 1, 1], admitted);
    }

    [Fact]
    public void Small_requests_need_nothing_of_the_budget()
    {
        CountAdmitted(Connect(), MiB);

        Assert.Equal(16, CountAdmitted(Connect(), 64 << 10));
    }

    [Fact]
    public async Task A_denied_request_follows_the_earlier_one_of_its_connection_and_the_budget_returns()
    {
        var (stuck, other) = (Connect(), Connect());
        Assert.True(await stuck.TryEnterAsync(9 * MiB));
        Assert.True(await other.TryEnterAsync(2 * MiB));
        var next = other.TryEnterAsync(2 * MiB);
        Assert.False(next.IsCompleted);

        other.Leave(2 * MiB);
        Assert.True(await next);

        other.Leave(2 * MiB);
        stuck.Leave(9 * MiB);
        Assert.Equal(9, CountAdmitted(Connect(), MiB));
    }

    static int CountAdmitted(NbdInFlight connection, long lengthBytes)
    {
        var count = 0;
        while (connection.TryEnterAsync(lengthBytes).AsTask().IsCompleted)
        {
            count++;
        }
        return count;
    }

    NbdInFlight Connect() => new(requestsMax: 64, 128 * MiB, budget);
}
