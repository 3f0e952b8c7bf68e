using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;

namespace OvirtSpm.Node.Events;

/// <summary>Writes the event log during one SPM term, in its own actor system. The first event after the term shuts it down.</summary>
/// <remarks>
/// Each term has its own system, because a write of the previous term that hangs in Akka's journal would block new ones. The first system
/// in a process takes 0.5 s of CPU time to start, so it starts in the background, and only on a host that becomes SPM.
/// </remarks>
sealed class TermHistory
{
    /// <summary>Disables logging and Akka's shutdown hooks, and slows the scheduler tick to save idle CPU time.</summary>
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

    static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    volatile RecentEvents recent = new();
    readonly Task<ActorSystem> starting;
    PoolHistory.Lifetime? lifetime;
    IActorRef? actor;

    public TermHistory(EventStore store) => starting = Task.Factory.StartNew(
        () =>
        {
            // Open the store on this dedicated thread, because opening an unresponsive device can block indefinitely.
            store.Open();
            return ActorSystem.Create("history", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(Settings), new LunJournalSetup(store, [PoolEventSerializer.Number])));
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Writes events. Calls must not overlap.</summary>
    /// <returns>The number of leading events that were written, whether the others may have been written too, and the error.</returns>
    public async Task<(int Written, bool MayBeThere, Exception? Why)> WriteAsync(IReadOnlyList<PoolEvent> events)
    {
        if (await Task.WhenAny(starting, Task.Delay(StartTimeout)) != starting)
        {
            return (0, false, new TimeoutException($"the LUN did not respond within {StartTimeout.TotalSeconds:0} s"));
        }
        var system = await starting;
        if (lifetime is null || lifetime.Ended.Task.IsCompleted)
        {
            var begun = lifetime = new PoolHistory.Lifetime();
            // The new actor replays the whole log, so it needs an empty cache.
            var read = recent = new RecentEvents();
            actor = system.ActorOf(Props.Create(() => new PoolHistory(begun, read)));
        }
        var batch = new PoolHistory.Batch(events);
        actor.Tell(batch);
        await Task.WhenAny(batch.AllDone.Task, lifetime.Ended.Task);
        // NotLeader guarantees that the failed append wrote nothing.
        return (batch.Done, batch.HasBegun && lifetime.Why is not Refusal { Code: RefusalCode.NotLeader }, batch.AllDone.Task.IsCompleted
            ? null : lifetime.Why);
    }

    /// <returns>Null if the request cannot be served from the cache.</returns>
    public IReadOnlyList<PoolEvent>? TryAnswer(EventsRequest asked) => recent.TryAnswer(asked);

    /// <summary>Starts the shutdown without waiting, because a write in flight may hang indefinitely.</summary>
    public void End() => _ = starting.ContinueWith(static made => made.Result.Terminate(), TaskContinuationOptions.OnlyOnRanToCompletion);

    static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";
}
