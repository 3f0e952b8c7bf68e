using System.Collections.Concurrent;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Guests;

/// <summary>Guests whose disks are files: they grow by themselves, until the file system is full. Then a guest stands, and goes on when there is space again.</summary>
/// <param name="place">Of the domain, for people.</param>
/// <param name="free">What its file system, or pool, has free now.</param>
/// <param name="most">What a volume that is active here may come to take; null of another one.</param>
sealed class WaitingGuests(string place, Func<Task<long>> free, Func<VolumeKey, long?> most, GrowthRefusals refusals, TimeProvider clock) : IExtendRequests
{
    /// <summary>Less than this is gone at once.</summary>
    const long Least = 16 << 20;

    /// <summary>A guest that stands again so soon met something else than the end of the file system.</summary>
    static readonly TimeSpan TooSoon = TimeSpan.FromSeconds(10);

    readonly ConcurrentDictionary<Guid, (long At, long FreeBytes)> continued = [];

    public async ValueTask<ExtendAnswer> AskAsync(VolumeKey volume, long absoluteBytes, CancellationToken stop)
    {
        var asked = refusals.Now;
        var refusal = await RefusalAsync(volume.Volume, stop);
        refusals.Note(volume.Volume, refusal, asked);
        return refusal is null ? new ExtendAnswer.Extended(absoluteBytes) : new ExtendAnswer.Refused(refusal.Message);
    }

    /// <summary>All that it may come to need is promised: no size is ever reached.</summary>
    public ValueTask<VolumeSizes?> SizesAsync(VolumeKey volume, CancellationToken stop) =>
        ValueTask.FromResult<VolumeSizes?>(most(volume) is { } bytes ? new VolumeSizes(bytes, bytes) : null);

    async Task<Refusal?> RefusalAsync(Guid volume, CancellationToken stop)
    {
        long left;
        try
        {
            left = await free().WaitAsync(stop);
        }
        catch (IOException failed)
        {
            return Refusal.Unavailable(failed.Message);
        }
        if (left < Least)
        {
            return Refusal.NoSpace(
                $"{place} is full: {SizeText.Format(left)} are free. Delete volumes or enlarge it; paused guests then resume");
        }
        if (continued.TryGetValue(volume, out var last) && clock.GetElapsedTime(last.At) < TooSoon && left < last.FreeBytes + Least)
        {
            return Refusal.NoSpace($"{place} rejects writes although {SizeText.Format(left)} are free: a quota may have been reached. "
                + "Raise it; paused guests then resume");
        }
        continued[volume] = (clock.GetTimestamp(), left);
        return null;
    }
}
