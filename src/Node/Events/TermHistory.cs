using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;

namespace OvirtSpm.Node.Events;

/// <summary>The pool's history while this host is SPM: an actor system of its own, which ends when the next event finds another term.</summary>
/// <remarks>
/// One for each term: a write of the last one that still hangs in Akka's journal would hold up those of this one. The first in a process costs half a
/// second of a processor, so it is made beside everything else, and a host that is never SPM has none.
/// </remarks>
sealed class TermHistory
{
    /// <summary>No log, no clock that ticks for nothing, and nothing that ends this process.</summary>
    internal static readonly Config Settings = ConfigurationFactory.ParseString($$"""
        akka.actor.provider = local
        akka.loggers = []
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.log-dead-letters = off
        akka.scheduler.tick-duration = 1s
        akka.scheduler.ticks-per-wheel = 64
        akka.coordinated-shutdown.exit-clr = off
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        akka.coordinated-shutdown.run-by-actor-system-terminate = off
        akka.actor.serializers.pool-event = "{{NameOf(typeof(PoolEventSerializer))}}"
        akka.actor.serialization-bindings."{{NameOf(typeof(PoolEvent))}}" = pool-event
        akka.persistence.journal.plugin = "akka.persistence.journal.lun"
        akka.persistence.journal.lun.class = "{{NameOf(typeof(LunJournal))}}"
        akka.persistence.journal.lun.replay-filter.mode = fail
        akka.persistence.snapshot-store.plugin = "akka.persistence.no-snapshot-store"
        """);

    static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    volatile RecentEvents recent = new();
    readonly Task<ActorSystem> starting;
    PoolHistory.Life? life;
    IActorRef? actor;

    public TermHistory(EventStore store) => starting = Task.Factory.StartNew(
        () =>
        {
            // Here, where nobody needs the thread: a device that does not answer may take for ever to open.
            store.Open();
            return ActorSystem.Create("history", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(Settings), new LunJournalSetup(store, [PoolEventSerializer.Number])));
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Writes events, one call after the other.</summary>
    /// <returns>How many of them are written, the first ones first; whether others may be there all the same; and why they are not known to be.</returns>
    public async Task<(int Written, bool MayBeThere, Exception? Why)> WriteAsync(IReadOnlyList<PoolEvent> events)
    {
        if (await Task.WhenAny(starting, Task.Delay(Patience)) != starting)
        {
            return (0, false, new TimeoutException($"the LUN did not respond within {Patience.TotalSeconds:0} s"));
        }
        var system = await starting;
        if (life is null || life.Ended.Task.IsCompleted)
        {
            var begun = life = new PoolHistory.Life();
            // It reads everything again.
            var read = recent = new RecentEvents();
            actor = system.ActorOf(Props.Create(() => new PoolHistory(begun, read)));
        }
        var batch = new PoolHistory.Batch(events);
        actor.Tell(batch);
        await Task.WhenAny(batch.AllDone.Task, life.Ended.Task);
        // The fence says "not the leader" only before the first byte.
        return (batch.Done, batch.HasBegun && life.Why is not Refusal { Code: RefusalCode.NotLeader }, batch.AllDone.Task.IsCompleted ? null : life.Why);
    }

    /// <returns>Null when the LUN has to be read for the answer.</returns>
    public IReadOnlyList<PoolEvent>? TryAnswer(EventsRequest asked) => recent.TryAnswer(asked);

    /// <summary>Waits for nothing: what is still being written may hang for as long as it likes.</summary>
    public void End() => _ = starting.ContinueWith(static made => made.Result.Terminate(), TaskContinuationOptions.OnlyOnRanToCompletion);

    static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";
}
