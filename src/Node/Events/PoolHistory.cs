using Akka.Persistence;

namespace OvirtSpm.Node.Events;

/// <summary>The pool's history as a persistent actor: reads what former SPMs wrote, and goes on from there.</summary>
/// <remarks>Akka stops it for good when a write fails. Whoever sends it events learns of that through <see cref="Life"/>.</remarks>
sealed class PoolHistory : ReceivePersistentActor
{
    readonly Life life;
    readonly RecentEvents recent;

    public PoolHistory(Life life, RecentEvents recent)
    {
        (this.life, this.recent) = (life, recent);
        Recover<PoolEvent>(Remember);
        Recover<RecoveryCompleted>(_ => recent.IsReady = true);
        RecoverAny(_ => { });
        Command<Batch>(Write);
    }

    public override string PersistenceId => EventView.Series;

    /// <summary>One of these actors, from its begin until a write fails or the term ends.</summary>
    public sealed class Life
    {
        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Exception? Why { get; set; }
    }

    /// <summary>Events to be written. One batch at a time.</summary>
    public sealed class Batch(IReadOnlyList<PoolEvent> events)
    {
        volatile int done;

        public IReadOnlyList<PoolEvent> Events => events;

        /// <summary>How many of them, from the first on, are dealt with.</summary>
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
        // Each stands by itself: all of them together may be too large for one block. Akka still hands them on in one piece.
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

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => life.Why ??= cause;

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        // Cannot be with what was cut to size; the actor is begun anew then.
        life.Why ??= cause;
        Context.Stop(Self);
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => life.Why ??= reason;

    protected override void PostStop()
    {
        life.Ended.TrySetResult();
        base.PostStop();
    }
}
