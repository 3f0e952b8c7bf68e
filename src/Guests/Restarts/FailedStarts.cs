using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Restarts;

/// <summary>H25: this host declines a guest whose restart has failed here, for a time that doubles, or until it is edited.</summary>
sealed class FailedStarts(TimeProvider clock)
{
    static readonly TimeSpan Shortest = TimeSpan.FromSeconds(5), Longest = TimeSpan.FromMinutes(10);

    readonly ConcurrentDictionary<Guid, Failure> failures = [];

    /// <returns>The last failure's cause while the guest is declined; otherwise null.</returns>
    public string? Find(Guid guest, Guid run, string revision) =>
        Last(guest, run, revision) is { } last && clock.GetElapsedTime(last.At) < last.Pause ? last.Why : null;

    /// <returns>Whether the cause is a new one.</returns>
    public bool Add(Guid guest, Guid run, string revision, string why)
    {
        var last = Last(guest, run, revision);
        var pause = last is null ? Shortest : TimeSpan.FromTicks(Math.Min(2 * last.Pause.Ticks, Longest.Ticks));
        failures[guest] = new(run, revision, why, clock.GetTimestamp(), pause);
        return last?.Why != why;
    }

    Failure? Last(Guid guest, Guid run, string revision) =>
        failures.GetValueOrDefault(guest) is { } last && (last.Run, last.Revision) == (run, revision) ? last : null;

    sealed record Failure(Guid Run, string Revision, string Why, long At, TimeSpan Pause);
}
