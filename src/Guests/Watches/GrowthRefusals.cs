using System.Collections.Concurrent;
using System.Globalization;

namespace OvirtSpm.Guests.Watches;

/// <summary>Tracks the volumes of this host's guests whose extends are being refused.</summary>
sealed class GrowthRefusals(TimeProvider clock)
{
    /// <summary>
    /// An extend is retried at least every 5 s, so an entry of this age belongs to a guest that has stopped or needs no more space.
    /// </summary>
    static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    /// <summary>Shorter waits are not logged: they occur in every planned handover, and guests do not notice them.</summary>
    static readonly TimeSpan ReportThreshold = TimeSpan.FromSeconds(1);

    readonly ConcurrentDictionary<Guid, Last> seen = [];

    /// <summary>Receives an event for each extend that had to wait for an SPM.</summary>
    public IPoolHistory History { get; init; } = NoHistory.Instance;

    public long Now => clock.GetTimestamp();

    /// <param name="refusal">Null if the extend was granted.</param>
    /// <param name="askedAt">The request's timestamp; defaults to now.</param>
    public void Note(Guid volume, Refusal? refusal, long? askedAt = null)
    {
        var asked = askedAt ?? Now;
        var now = new Last(refusal, Now, refusal is not null && LacksSpm(refusal) ? asked : null);
        Last? before = null;
        seen.AddOrUpdate(volume, now, (_, last) =>
        {
            before = IsRecent(last) ? last : null;
            // Ignore a stale refusal if the volume was extended after that request was sent.
            return before is { Why: null } && refusal is not null && before.At >= asked ? last
                : now.WithoutSpmSince is null ? now : now with { WithoutSpmSince = before?.WithoutSpmSince ?? asked };
        });
        if (refusal is null && before?.WithoutSpmSince is { } since && clock.GetElapsedTime(since) >= ReportThreshold)
        {
            var waited = Math.Round(clock.GetElapsedTime(since).TotalSeconds, 2);
            History.Note(PoolEvent.Of(EventKind.ExtendWaited, string.Create(CultureInfo.InvariantCulture,
                $"volume {volume} was extended after {waited} s: no SPM responded until then"))
                with { Volume = $"{volume}", Seconds = waited });
        }
    }

    /// <summary>Returns one warning per distinct reason.</summary>
    public IReadOnlyList<WarningReply> Warnings()
    {
        foreach (var (volume, last) in seen)
        {
            if (!IsRecent(last))
            {
                seen.TryRemove(KeyValuePair.Create(volume, last));
            }
        }
        return [.. seen.Where(one => one.Value.Why is not null).GroupBy(one => Reason(one.Key, one.Value.Why!))
            .Select(Describe).OrderBy(warning => warning.Text, StringComparer.Ordinal)];
    }

    bool IsRecent(Last last) => clock.GetElapsedTime(last.At) <= Lifetime;

    /// <summary>
    /// The grouping key. All refusals for lack of an SPM form one group, although their messages contain different times.
    /// </summary>
    static string Reason(Guid volume, Refusal why) => LacksSpm(why) ? "" : ExtendCause.Of(why.Message, $"{volume}");

    static bool LacksSpm(Refusal why) => why.Code is RefusalCode.Unavailable or RefusalCode.NotLeader;

    /// <param name="Why">Null if the extend was granted.</param>
    /// <param name="WithoutSpmSince">The time of the first request that failed for lack of an SPM; null if that is not the reason.</param>
    sealed record Last(Refusal? Why, long At, long? WithoutSpmSince);

    static WarningReply Describe(IEnumerable<KeyValuePair<Guid, Last>> same)
    {
        List<string> volumes = [.. same.Select(one => $"{one.Key}")];
        var newest = same.MaxBy(one => one.Value.At);
        var why = ExtendCause.Of(newest.Value.Why!.Message, $"{newest.Key}");
        var need = volumes is [var only] ? $"volume {only} needs" : $"{volumes.Count} volumes on this host need";
        return new WarningReply(WarningReply.Bad, $"{need} space but cannot be extended: {why}")
        {
            Code = ProblemCode.ExtendRefused, Volumes = volumes, Cause = why,
        };
    }
}
