using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using OvirtSpm.Formats.EventLog;

namespace OvirtSpm.Node.Events;

/// <summary>
/// The dependencies of <see cref="LunJournal"/>. Akka constructs the journal, so they are passed in the actor system's setup.
/// </summary>
/// <param name="codecs">
/// The serializers whose entries are replayed; null for all. Akka's default serializer would instantiate any type that the data names.
/// </param>
sealed class LunJournalSetup(EventStore store, IReadOnlyCollection<int>? codecs) : Akka.Actor.Setup.Setup
{
    public EventStore Store => store;

    public bool Reads(int codec) => codecs?.Contains(codec) ?? true;
}

/// <summary>An Akka.Persistence journal on the pool's LUN, for one SPM term.</summary>
/// <remarks>The oldest entries are overwritten, so a replay from the start returns only those that remain.</remarks>
sealed class LunJournal : AsyncWriteJournal
{
    readonly LunJournalSetup setup = Context.System.Settings.Setup.Get<LunJournalSetup>().Value;
    readonly Akka.Serialization.Serialization serialization = Context.System.Serialization;

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max, Action<IPersistentRepresentation> recoveryCallback)
    {
        foreach (var entry in (await setup.Store.ReadAsync()).EntriesOf(persistenceId)
            .Where(entry => entry.Number >= fromSequenceNr && entry.Number <= toSequenceNr && setup.Reads(entry.Codec)).Take((int)Math.Min(max, int.MaxValue)))
        {
            recoveryCallback(new Persistent(
                serialization.Deserialize(entry.Payload.ToArray(), entry.Codec, entry.Manifest), entry.Number, entry.Series, writerGuid: entry.Writer, timestamp: entry.Ticks));
        }
    }

    public override async Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken stop) =>
        (await setup.Store.ReadAsync(stop)).HighestOf(persistenceId);

    protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken stop)
    {
        var rejected = ImmutableList.CreateBuilder<Exception>();
        var groups = new List<IReadOnlyList<EventEntry>>();
        foreach (var write in messages)
        {
            Exception? why = null;
            try
            {
                List<EventEntry> group = [.. ((IEnumerable<IPersistentRepresentation>)write.Payload).Select(EntryOf)];
                why = EventStore.IsTooLarge(group) ? new NotSupportedException(
                    "the data that must be written together does not fit in one block of the event log") : null;
                if (why is null)
                {
                    groups.Add(group);
                }
            }
            catch (Exception unserializable)
            {
                // Reject only this write; the others are independent.
                why = unserializable;
            }
            rejected.Add(why!);
        }
        await setup.Store.AppendAsync(groups, stop);
        return rejected.ToImmutable();
    }

    protected override async Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken stop)
    {
        var highest = (await setup.Store.ReadAsync(stop)).HighestOf(persistenceId);
        await setup.Store.AppendAsync([[new EventEntry.Forgotten(persistenceId, Math.Min(toSequenceNr, highest))]], stop);
    }

    EventEntry EntryOf(IPersistentRepresentation message)
    {
        var serializer = serialization.FindSerializerFor(message.Payload);
        // A payload that refers to an actor is written with the address of this system.
        var payload = Akka.Serialization.Serialization.WithTransport(serialization.System, (serializer, message.Payload), static one => one.serializer.ToBinary(one.Payload));
        return new EventEntry.Written(
            message.PersistenceId, message.SequenceNr, message.Timestamp, message.WriterGuid ?? "", serializer.Identifier,
            Akka.Serialization.Serialization.ManifestFor(serializer, message.Payload), payload);
    }
}
