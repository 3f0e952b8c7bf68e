namespace OvirtSpm.Contracts;

/// <summary>Lists the event log in recording order. Events from hosts other than the SPM are recorded with a short delay.</summary>
/// <param name="After">Return the earliest events with a higher number. If omitted, the most recent events are returned.</param>
/// <param name="Since">Return only events at or after this time, by the clock of the host where they occurred.</param>
/// <param name="Kind">Only events of this kind.</param>
/// <param name="Limit">The maximum number of events to return.</param>
public sealed record EventsRequest(long? After = null, DateTimeOffset? Since = null, string? Kind = null, int? Limit = null) : IPoolRequest<IReadOnlyList<PoolEvent>>
{
    public const int DefaultLimit = 1000, MaxLimit = 10_000;

    bool IPoolRequest.OnlyReads => true;

    /// <summary>Applies the request's filters and limit.</summary>
    /// <param name="events">All events, oldest first.</param>
    /// <exception cref="Refusal">The limit is out of range.</exception>
    public IReadOnlyList<PoolEvent> Choose(IEnumerable<PoolEvent> events)
    {
        if (Limit is < 1 or > MaxLimit)
        {
            throw Refusal.Invalid($"a limit of {Limit} events is out of range: use 1 to {MaxLimit}.");
        }
        var most = Limit ?? DefaultLimit;
        var wanted = events.Where(one => !(one.Number <= After) && !(one.Time < Since) && (Kind is null || one.Kind == Kind)).ToList();
        return After is null ? [.. wanted.TakeLast(most)] : [.. wanted.Take(most)];
    }
}

/// <summary>
/// An entry in the pool's event log. This JSON is also the on-disk format: a field never changes its name or meaning, and older entries may
/// lack newer fields.
/// </summary>
/// <param name="Number">The sequence number; null until the event is stored in the log.</param>
/// <param name="Time">When the event occurred, by the clock of its host.</param>
/// <param name="Kind">The type of event, such as <c>led</c> or <c>host-lost</c>. Later releases may add types.</param>
/// <param name="Text">A human-readable message. It may contain names chosen by users, so display it as plain text.</param>
/// <param name="Host">The name of the host where the event occurred.</param>
/// <param name="Epoch">The epoch of the SPM that the event refers to.</param>
/// <param name="Seconds">The duration of the event, if it has one.</param>
/// <param name="By">The user who requested the change, if known.</param>
public sealed record PoolEvent(
    long? Number, DateTimeOffset Time, string Kind, string Text, string? Host = null, int? HostId = null, ulong? Epoch = null,
    string? Volume = null, string? Guest = null, double? Seconds = null, string? By = null)
{
    /// <summary>Set for the kind <c>health</c>.</summary>
    public ProblemMark? Problem { get; init; }

    /// <summary>Creates an event. The time and the host are filled in when it is recorded.</summary>
    public static PoolEvent Of(string kind, string text) => new(null, default, kind, text);
}

/// <summary>The values of <see cref="PoolEvent.Kind"/>.</summary>
public static class EventKind
{
    public const string
        Led = "led", TookOver = "took-over-from", SteppedDown = "stepped-down", ExtendRefused = "extend-refused", ExtendWaited = "extend-waited",
        Paused = "paused", Resumed = "resumed", Operator = "operator", TaskEnded = "task-ended", ForeignWrite = "foreign-write", StaleWrite = "stale-write",
        SpaceLevel = "space-level", HostLost = "host-lost", HostBack = "host-back", Refused = "refused",
        HostFenced = "host-fenced", FenceFailed = "fence-failed", BackupFailed = "backup-failed", Health = "health",
        GuestRestarted = "guest-restarted", RestartFailed = "restart-failed", GuestCrashed = "guest-crashed", GuestState = "guest-state";

    public static readonly IReadOnlyList<string> All =
    [
        Led, TookOver, SteppedDown, ExtendRefused, ExtendWaited, Paused, Resumed, Operator, TaskEnded, ForeignWrite, StaleWrite, SpaceLevel, HostLost, HostBack, Refused,
        HostFenced, FenceFailed, BackupFailed, Health, GuestRestarted, RestartFailed, GuestCrashed, GuestState,
    ];
}

/// <summary>Events that a host sends to the SPM for the event log.</summary>
public sealed record EventNotice(IReadOnlyList<PoolEvent> Events);

/// <param name="Taken">False if this node is not the SPM and has accepted none of the events.</param>
public sealed record EventNoticeReply(bool Taken);
