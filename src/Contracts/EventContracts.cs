namespace OvirtSpm.Contracts;

/// <summary>What happened to the pool, in the order in which it was recorded: what other hosts tell comes a little later.</summary>
/// <param name="After">Only events with higher numbers: the first ones behind it. Without it, the last ones.</param>
/// <param name="Since">Only what happened then or later, by the clock of its host.</param>
/// <param name="Kind">Only events of this kind.</param>
/// <param name="Limit">The most that are answered.</param>
public sealed record EventsRequest(long? After = null, DateTimeOffset? Since = null, string? Kind = null, int? Limit = null) : IPoolRequest<IReadOnlyList<PoolEvent>>
{
    public const int UsualLimit = 1000, MostLimit = 10_000;

    bool IPoolRequest.OnlyReads => true;

    /// <summary>Those that were asked for.</summary>
    /// <param name="events">All, the oldest first.</param>
    /// <exception cref="Refusal">Impossible values were asked for.</exception>
    public IReadOnlyList<PoolEvent> Choose(IEnumerable<PoolEvent> events)
    {
        if (Limit is < 1 or > MostLimit)
        {
            throw Refusal.Invalid($"a limit of {Limit} events is out of range: use 1 to {MostLimit}.");
        }
        var most = Limit ?? UsualLimit;
        var wanted = events.Where(one => !(one.Number <= After) && !(one.Time < Since) && (Kind is null || one.Kind == Kind)).ToList();
        return After is null ? [.. wanted.TakeLast(most)] : [.. wanted.Take(most)];
    }
}

/// <summary>One line of the pool's history. Stored on the LUN as this JSON: a field keeps its name and meaning for ever, and new ones may be absent.</summary>
/// <param name="Number">Grows by one; null as long as the history on the LUN has not got it.</param>
/// <param name="Time">By the clock of the host where it happened.</param>
/// <param name="Kind">One of <see cref="EventKind"/>, or one of a later version.</param>
/// <param name="Text">For people. It may have names that users chose: print it as text.</param>
/// <param name="Host">Name of the host where it happened.</param>
/// <param name="Epoch">Of the SPM that it tells of.</param>
/// <param name="Seconds">How long it took or lasted.</param>
/// <param name="By">Who asked for it, as far as known.</param>
public sealed record PoolEvent(
    long? Number, DateTimeOffset Time, string Kind, string Text, string? Host = null, int? HostId = null, ulong? Epoch = null,
    string? Volume = null, string? Guest = null, double? Seconds = null, string? By = null)
{
    /// <summary>Time and host are filled in where it is noted.</summary>
    public static PoolEvent Of(string kind, string text) => new(null, default, kind, text);
}

/// <summary>What an event tells of.</summary>
public static class EventKind
{
    public const string
        Led = "led", TookOver = "took-over-from", SteppedDown = "stepped-down", ExtendRefused = "extend-refused", ExtendWaited = "extend-waited",
        Paused = "paused", Resumed = "resumed", Operator = "operator", TaskEnded = "task-ended", ForeignWrite = "foreign-write", StaleWrite = "stale-write",
        SpaceLevel = "space-level", HostLost = "host-lost", HostBack = "host-back", Refused = "refused",
        HostFenced = "host-fenced", FenceFailed = "fence-failed";

    public static readonly IReadOnlyList<string> All =
    [
        Led, TookOver, SteppedDown, ExtendRefused, ExtendWaited, Paused, Resumed, Operator, TaskEnded, ForeignWrite, StaleWrite, SpaceLevel, HostLost, HostBack, Refused,
        HostFenced, FenceFailed,
    ];
}

/// <summary>Events of another host, for the pool's history.</summary>
public sealed record EventNotice(IReadOnlyList<PoolEvent> Events);

/// <param name="Taken">False: this node is not the SPM, and nothing was taken.</param>
public sealed record EventNoticeReply(bool Taken);
