using OvirtSpm.Guests.Host;

namespace OvirtSpm.Guests.Tests;

/// <summary>One round of publishing asks each other domain once for the disks of all guests.</summary>
public sealed class SharedSourcesTests
{
    static readonly string[] Guests = [.. Enumerable.Range(0, 50).Select(number => $"<domain>{number}</domain>")];

    readonly List<string> asked = [];

    [Fact]
    public async Task Fifty_guests_cost_one_query_of_each_domain_and_one_that_hangs_delays_none_of_them()
    {
        var never = new TaskCompletionSource<DefinitionStepReply>().Task;
        var round = Round((url, step) => url == "hung" ? never : Task.FromResult(ForAll(step)));

        foreach (var guest in Guests.Concat(Guests))
        {
            Assert.Equal(guest, await FindAsync(round, guest).WaitAsync(Hang.Limit));
        }

        Assert.Equal(["hung", "data"], asked);
    }

    [Fact]
    public async Task A_domain_that_has_failed_is_not_asked_again_in_that_round()
    {
        var round = Round((_, _) => throw Refusal.Unavailable("no answer."));

        foreach (var guest in Guests)
        {
            await Assert.ThrowsAsync<Refusal>(() => FindAsync(round, guest));
        }

        Assert.Equal(2, asked.Count);
    }

    static DefinitionStepReply ForAll(DefinitionStep step) =>
        new() { Sources = [.. ((Sources)step).Definitions!.Select((xml, index) => new GuestSourcesReply(index, [new("vdb", xml, "")]))] };

    static async Task<string?> FindAsync(OtherDomains round, string guest)
    {
        string? found = null;
        await round.QueryAsync(
            new Sources("", guest), (_, reply) => (found = reply.Disks is [var disk] ? disk.Portable : null) is not null);
        return found;
    }

    OtherDomains Round(Func<string, DefinitionStep, Task<DefinitionStepReply>> answer) =>
        new OtherDomains(() => ["hung", "data"], TimeProvider.System)
        {
            Query = (url, step, _) =>
            {
                asked.Add(url);
                return answer(url, step);
            },
        }.SharingSourcesOf(Guests);
}
