using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Implements <c>--discard on</c>: trims the extents that were freed from a volume.</summary>
/// <remarks>The discard follows the commit that frees the extents, so that its failure never blocks a deletion or a merge.</remarks>
/// <param name="isOffline">The term ends with the request, so nothing can continue in the background.</param>
sealed class FreedSpaceDiscard(SpmTerm term, FreeSpaceTrim trim, bool isOffline, TimeProvider clock, ILogger log)
{
    /// <summary>How long a request waits before the discard continues in the background; well below the clients' timeout.</summary>
    static readonly TimeSpan ForegroundWait = TimeSpan.FromSeconds(3);

    readonly SemaphoreSlim gate = new(1);

    /// <param name="before">The volume as it was. Extents that it still has are skipped.</param>
    public async Task AfterAsync(LogicalVolume? before)
    {
        if (before is { IsLinear: true } && SpaceTags.Parse(term.Volumes.Group.Tags).Discards)
        {
            var discarding = DiscardAsync(before);
            await (isOffline ? discarding : Task.WhenAny(discarding, Task.Delay(ForegroundWait, clock)));
        }
    }

    async Task DiscardAsync(LogicalVolume before)
    {
        var runs = before.Runs.OrderBy(run => (run.PvIndex, run.Start)).ToList();
        using var turn = await gate.EnterAsync();
        try
        {
            for (TrimRequest? next = new(); next is not null;)
            {
                next = (await trim.TrimAsync(next, runs)).Next;
            }
        }
        catch (Exception failed) when (failed is Refusal or IOException)
        {
            log.Warn($"the space freed by volume {before.Name} was not discarded; run 'spm domain trim' later: {failed.Message}");
        }
    }
}
