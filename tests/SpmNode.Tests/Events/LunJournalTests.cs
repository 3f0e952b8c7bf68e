using System.Collections.Immutable;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Persistence;
using OvirtSpm.Node.Events;

namespace OvirtSpm.SpmNode.Tests.Events;

/// The rules that Akka.Persistence has for every journal.
public sealed class LunJournalTests : IAsyncLifetime
{
    readonly Inbox inbox;
    readonly ActorSystem system;
    readonly IActorRef journal;

    public LunJournalTests()
    {
        var pool = EventPool.CreateAsync().Result;
        system = ActorSystem.Create("journal", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(TermHistory.Settings), new LunJournalSetup(pool.Store(5), null)));
        (inbox, journal) = (Inbox.Create(system), Persistence.Instance.Apply(system).JournalFor(null));
    }

    public ValueTask InitializeAsync() => default;

    public async ValueTask DisposeAsync() => await system.Terminate();

    [Fact]
    public void A_replay_gives_the_numbers_that_were_asked_for_and_no_more_than_that()
    {
        Write(One(1), One(2), One(3), One(4), One(5));

        Assert.Equal("a1 a2 a3 a4 a5 of 5", Replay());
        Assert.Equal("a2 a3 of 5", Replay(from: 2, to: 3));
        Assert.Equal("a2 of 5", Replay(from: 2, max: 1));
        Assert.Equal("of 5", Replay(from: 7));
        Assert.Equal("of 0", Replay(of: "other"));
    }

    [Fact]
    public void What_is_written_together_is_there_as_a_whole_or_not_at_all()
    {
        var large = new string('x', 5000);
        var answers = Write(One(1), Together(Message(2, large), Message(3, large)), Together(Message(2), Message(3)));

        Assert.Equal(["WriteMessageSuccess 1", "WriteMessageRejected 2", "WriteMessageRejected 3", "WriteMessageSuccess 2", "WriteMessageSuccess 3"], answers);
        Assert.Equal("a1 a2 a3 of 3", Replay());
    }

    [Fact]
    public void Deleted_messages_do_not_come_back_and_their_numbers_are_not_given_again()
    {
        Write(One(1), One(2), One(3));
        journal.Tell(new DeleteMessagesTo("p", 2, inbox.Receiver));
        Assert.Equal(2, Assert.IsType<DeleteMessagesSuccess>(inbox.Receive()).ToSequenceNr);
        Assert.Equal("a3 of 3", Replay());
        journal.Tell(new DeleteMessagesTo("p", long.MaxValue, inbox.Receiver));
        Assert.IsType<DeleteMessagesSuccess>(inbox.Receive());

        Assert.Equal("of 3", Replay());
    }

    static Persistent Message(long number, string? payload = null) => new(payload ?? $"a{number}", number, "p", writerGuid: "w");

    static AtomicWrite One(long number) => new(Message(number));

    static AtomicWrite Together(params Persistent[] messages) => new(messages.ToImmutableList<IPersistentRepresentation>());

    List<string> Write(params AtomicWrite[] writes)
    {
        journal.Tell(new WriteMessages(writes, inbox.Receiver, 1));
        Assert.IsType<WriteMessagesSuccessful>(inbox.Receive());
        return [.. Enumerable.Range(0, writes.Sum(write => write.Size)).Select(_ => inbox.Receive() switch
        {
            WriteMessageSuccess done => $"{nameof(WriteMessageSuccess)} {done.Persistent.SequenceNr}",
            WriteMessageRejected not => $"{nameof(WriteMessageRejected)} {not.Persistent.SequenceNr}",
            var other => $"{other}",
        })];
    }

    /// <returns>The payloads, and the highest number that was ever given.</returns>
    string Replay(long from = 1, long to = long.MaxValue, long max = long.MaxValue, string of = "p")
    {
        journal.Tell(new ReplayMessages(from, to, max, of, inbox.Receiver));
        var payloads = new List<string>();
        while (true)
        {
            switch (inbox.Receive())
            {
                case ReplayedMessage message:
                    payloads.Add($"{message.Persistent.Payload}");
                    break;
                case var end:
                    return string.Join(' ', [.. payloads, "of", $"{Assert.IsType<RecoverySuccess>(end).HighestSequenceNr}"]);
            }
        }
    }
}
