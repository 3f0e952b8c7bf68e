using System.Collections.Concurrent;
using System.Globalization;

namespace OvirtSpm.Guests;

/// <summary>Volumes of this host's guests that need space and do not get it.</summary>
sealed class GrowthRefusals(TimeProvider clock)
{
    /// <summary>A guest that needs space asks every 5 s at least: one that is silent for longer has ended, or needs none any more.</summary>
    static readonly TimeSpan Lasts = TimeSpan.FromSeconds(30);

    /// <summary>A planned hand-over takes less, and no guest notices.</summary>
    static readonly TimeSpan WorthTelling = TimeSpan.FromSeconds(1);

    readonly ConcurrentDictionary<Guid, Last> seen = [];

    /// <summary>Told of those that had to wait for an SPM.</summary>
    public IPoolHistory History { get; init; } = NoHistory.Instance;

    public long Now => clock.GetTimestamp();

    /// <param name="refusal">Null when it got what it asked for.</param>
    /// <param name="askedAt">When it was asked; just now unless given.</param>
    public void Note(Guid volume, Refusal? refusal, long? askedAt = null)
    {
        var asked = askedAt ?? Now;
        var now = new Last(refusal, Now, refusal is not null && LacksSpm(refusal) ? asked : null);
        Last? before = null;
        seen.AddOrUpdate(volume, now, (_, last) =>
        {
            before = IsRecent(last) ? last : null;
            // An answer that another one overtook: the volume has got its space since.
            return before is { Why: null } && refusal is not null && before.At >= asked ? last
                : now.WithoutSpmSince is null ? now : now with { WithoutSpmSince = before?.WithoutSpmSince ?? asked };
        });
        if (refusal is null && before?.WithoutSpmSince is { } since && clock.GetElapsedTime(since) >= WorthTelling)
        {
            var waited = Math.Round(clock.GetElapsedTime(since).TotalSeconds, 2);
            History.Note(PoolEvent.Of(EventKind.ExtendWaited, string.Create(CultureInfo.InvariantCulture,
                $"volume {volume} was extended after {waited} s: no SPM responded until then"))
                with { Volume = $"{volume}", Seconds = waited });
        }
    }

    /// <summary>For people: a line for each reason.</summary>
    public IReadOnlyList<string> Warnings()
    {
        foreach (var (volume, last) in seen)
        {
            if (!IsRecent(last))
            {
                seen.TryRemove(KeyValuePair.Create(volume, last));
            }
        }
        return [.. seen.Where(one => one.Value.Why is not null).GroupBy(one => Reason(one.Value.Why!)).Select(Describe).Order(StringComparer.Ordinal)];
    }

    bool IsRecent(Last last) => clock.GetElapsedTime(last.At) <= Lasts;

    /// <summary>Without an SPM all lack it, though each was told another time since when.</summary>
    static string Reason(Refusal why) => LacksSpm(why) ? "" : why.Message;

    static bool LacksSpm(Refusal why) => why.Code is RefusalCode.Unavailable or RefusalCode.NotLeader;

    /// <param name="Why">Null: it got what it asked for.</param>
    /// <param name="WithoutSpmSince">When it first asked in vain because there was no SPM; null when that is not why.</param>
    sealed record Last(Refusal? Why, long At, long? WithoutSpmSince);

    static string Describe(IEnumerable<KeyValuePair<Guid, Last>> same)
    {
        var (volumes, why) = (same.Count(), same.MaxBy(one => one.Value.At).Value.Why!.Message);
        return volumes == 1
            ? $"volume {same.First().Key} needs space but cannot be extended: {why}"
            : $"{volumes} volumes on this host need space but cannot be extended: {why}";
    }
}
