using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>Fetches what no guest has read, until all of a template is here and its source is not needed any more.</summary>
/// <remarks>One piece at a time, only while no guest waits for one, and with as long a pause as each took: most of the line stays free.</remarks>
sealed class FetchBehind(TemplateCache cache, PieceFile file, PieceSource source, TimeProvider clock, ILogger log)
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
                    // The next one then: this place alone may be bad.
                    await Task.Delay(RetryInterval, clock, stop);
                }
            }
            // A disk that did not take a piece after all makes it one that is missing.
            await file.WhenMarkedAsync();
        }
        await source.DisposeAsync();
        log.LogInformation("template {Template}: all {Size} fetched to this host; its source is no longer needed",
            file.Template, SizeText.Format(file.SizeBytes));
    }

    /// <summary>Pieces of which nothing has to be read; whole ones only, and behind the disk's own end there are zeros.</summary>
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
