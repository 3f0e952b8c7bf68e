using Akka.Persistence;

namespace OvirtSpm.Node.Events;

/// <summary>The event log as a persistent actor. It replays what former SPMs wrote, and appends to it.</summary>
/// <remarks>Akka stops the actor permanently when a write fails. Senders detect that through <see cref="Lifetime"/>.</remarks>
sealed class PoolHistory : ReceivePersistentActor
{
    readonly Lifetime lifetime;
    readonly RecentEvents recent;

    public PoolHistory(Lifetime lifetime, RecentEvents recent)
    {
        (this.lifetime, this.recent) = (lifetime, recent);
        Recover<PoolEvent>(Remember);
        Recover<RecoveryCompleted>(_ => recent.IsReady = true);
        RecoverAny(_ => { });
        Command<Batch>(Write);
    }

    public override string PersistenceId => EventView.Series;

    /// <summary>The lifetime of one actor instance, which ends when a write fails or the term ends.</summary>
    public sealed class Lifetime
    {
        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Exception? Why { get; set; }
    }

    /// <summary>Events to be written. One batch at a time.</summary>
    public sealed class Batch(IReadOnlyList<PoolEvent> events)
    {
        volatile int done;

        public IReadOnlyList<PoolEvent> Events => events;

        /// <summary>The number of events, counted from the first, that have been written.</summary>
        public int Done
        {
            get => done;
            set => done = value;
        }

        public volatile bool HasBegun;

        public TaskCompletionSource AllDone { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    void Write(Batch batch)
    {
        batch.HasBegun = true;
        // Persist each event separately, because an atomic batch may exceed one block. Akka still batches the journal calls.
#pragma warning disable AK1006
        foreach (var happened in batch.Events)
        {
            PersistAsync(happened, written =>
            {
                Remember(written);
                if (++batch.Done == batch.Events.Count)
                {
                    batch.AllDone.TrySetResult();
                }
            });
        }
#pragma warning restore AK1006
    }

    void Remember(PoolEvent happened) => recent.Add(happened with { Number = LastSequenceNr });

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => lifetime.Why ??= cause;

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        // This should not happen, because events are truncated to fit. The next write starts a new actor.
        lifetime.Why ??= cause;
        Context.Stop(Self);
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => lifetime.Why ??= reason;

    protected override void PostStop()
    {
        lifetime.Ended.TrySetResult();
        base.PostStop();
    }
}
