using System.Collections.Concurrent;
using OvirtSpm.Api.Http;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Tells the history of extends that the SPM refuses. A guest asks again every few seconds: each reason counts once in a while.</summary>
sealed class RefusedExtends(TimeProvider clock, IPoolHistory history)
{
    static readonly TimeSpan Again = TimeSpan.FromMinutes(10);

    const int Most = 4096;

    readonly ConcurrentDictionary<(string Volume, RefusalCode Why), long> told = [];

    public void Note(ExtendVolumeRequest asked, Refusal why)
    {
        // What nobody could have been given, and what another SPM gives: no guest lacks space for it.
        if (why.Code is RefusalCode.Invalid or RefusalCode.NotFound or RefusalCode.NotLeader
            || told.TryGetValue((asked.Volume, why.Code), out var at) && clock.GetElapsedTime(at) < Again)
        {
            return;
        }
        if (told.Count >= Most)
        {
            told.Clear();
        }
        told[(asked.Volume, why.Code)] = clock.GetTimestamp();
        history.Note(PoolEvent.Of(EventKind.ExtendRefused,
            $"volume {asked.Volume} was not extended: {why.Message}") with { Volume = asked.Volume });
    }
}
