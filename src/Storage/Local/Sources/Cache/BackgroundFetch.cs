using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>Fetches the rest of a template in the background, until its source is not needed.</summary>
/// <remarks>
/// To leave bandwidth free, it fetches one piece at a time, only while no guest waits for one, and then pauses for as long as the fetch
/// took.
/// </remarks>
sealed class BackgroundFetch(TemplateCache cache, PieceFile file, PieceSource source, TimeProvider clock, ILogger log)
{
    static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    public async Task RunAsync(CancellationToken stop)
    {
        var hasRuns = false;
        while (file.Missing > 0)
        {
            for (var piece = 0; piece < file.Pieces && file.Missing > 0; piece++)
            {
                if (file.StateOf(piece) != PieceState.Missing)
                {
                    continue;
                }
                await cache.WhenQuietAsync().WaitAsync(stop);
                var began = clock.GetTimestamp();
                try
                {
                    if (!hasRuns)
                    {
                        file.KeepZeros([.. Empty(await source.AskAsync((pieces, ended) => pieces.RunsAsync(ended), stop))]);
                        hasRuns = true;
                    }
                    await cache.FetchAsync(piece);
                    await Task.Delay(clock.GetElapsedTime(began), clock, stop);
                }
                catch (Exception failed) when (failed is Refusal or IOException)
                {
                    // Continue with the next piece, because only this one may be unreadable.
                    await Task.Delay(RetryInterval, clock, stop);
                }
            }
            // Wait for the flush: if it fails, its pieces count as missing again.
            await file.WhenMarkedAsync();
        }
        await source.DisposeAsync();
        log.LogInformation("template {Template}: all {Size} fetched to this host; its source is no longer needed",
            file.Template, SizeText.Format(file.SizeBytes));
    }

    /// <summary>The missing pieces that contain no data, and so need not be fetched.</summary>
    IEnumerable<int> Empty(IReadOnlyList<DiskRun> runs)
    {
        var hasData = new bool[file.Pieces];
        foreach (var run in runs.Where(run => !run.Zero && run.Length > 0))
        {
            Array.Fill(hasData, true, (int)(run.Start / PieceFile.PieceBytes), (int)((run.Start + run.Length - 1) / PieceFile.PieceBytes) - (int)(run.Start / PieceFile.PieceBytes) + 1);
        }
        return Enumerable.Range(0, file.Pieces).Where(piece => !hasData[piece] && file.StateOf(piece) == PieceState.Missing);
    }
}
