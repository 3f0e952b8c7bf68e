using System.Collections.Concurrent;
using OvirtSpm.Api.Http;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>
/// Records refused extends in the event log. Guests retry every few seconds, so each volume and reason is logged once per 10 minutes.
/// </summary>
sealed class RefusedExtends(TimeProvider clock, IPoolHistory history)
{
    static readonly TimeSpan RepeatInterval = TimeSpan.FromMinutes(10);

    const int MaxEntries = 4096;

    readonly ConcurrentDictionary<(string Volume, RefusalCode Why), long> loggedAt = [];

    public void Note(ExtendVolumeRequest asked, Refusal why)
    {
        // Skip invalid requests and those that another SPM will serve, which do not mean a lack of space, and recent duplicates.
        if (why.Code is RefusalCode.Invalid or RefusalCode.NotFound or RefusalCode.NotLeader
            || loggedAt.TryGetValue((asked.Volume, why.Code), out var at) && clock.GetElapsedTime(at) < RepeatInterval)
        {
            return;
        }
        if (loggedAt.Count >= MaxEntries)
        {
            loggedAt.Clear();
        }
        loggedAt[(asked.Volume, why.Code)] = clock.GetTimestamp();
        history.Note(PoolEvent.Of(EventKind.ExtendRefused,
            $"volume {asked.Volume} was not extended: {ExtendCause.Of(why.Message, asked.Volume)}") with { Volume = asked.Volume });
    }
}
