using System.Collections.Concurrent;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Guests.Watches;

/// <summary>
/// Handles extend requests for volumes that grow on demand, such as files. Nothing is allocated: a guest that is paused on full storage
/// resumes once space is free again.
/// </summary>
/// <param name="place">The domain's location, for error messages.</param>
/// <param name="free">Reads the free bytes of the domain's file system or thin pool.</param>
/// <param name="maxBytes">The maximum size of a volume that is active on this host; null for any other volume.</param>
sealed class WaitingGuests(
    string place, Func<Task<long>> free, Func<VolumeKey, long?> maxBytes, GrowthRefusals refusals, TimeProvider clock) : IExtendRequests
{
    /// <summary>The free space required to resume a guest; less would be used up immediately.</summary>
    const long MinFreeBytes = 16 << 20;

    /// <summary>A guest that is paused again this soon has hit another limit, such as a quota.</summary>
    static readonly TimeSpan TooSoon = TimeSpan.FromSeconds(10);

    readonly ConcurrentDictionary<Guid, (long At, long FreeBytes)> continued = [];

    public async ValueTask<ExtendAnswer> AskAsync(VolumeKey volume, long absoluteBytes, CancellationToken stop)
    {
        var asked = refusals.Now;
        var refusal = await RefusalAsync(volume.Volume, stop);
        refusals.Note(volume.Volume, refusal, asked);
        return refusal is null ? new ExtendAnswer.Extended(absoluteBytes) : new ExtendAnswer.Refused(refusal.Message);
    }

    /// <summary>Reports the volume as allocated up to its maximum size, so that no threshold is ever reached.</summary>
    public ValueTask<VolumeSizes?> SizesAsync(VolumeKey volume, CancellationToken stop) =>
        ValueTask.FromResult<VolumeSizes?>(maxBytes(volume) is { } bytes ? new VolumeSizes(bytes, bytes) : null);

    public async ValueTask<bool> IsStorageFullAsync(CancellationToken stop) => await free().WaitAsync(stop) < MinFreeBytes;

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
        if (left < MinFreeBytes)
        {
            return Refusal.NoSpace(
                $"{place} is full: {SizeText.Format(left)} are free. Delete volumes or enlarge it; paused guests then resume");
        }
        if (continued.TryGetValue(volume, out var last) && clock.GetElapsedTime(last.At) < TooSoon && left < last.FreeBytes + MinFreeBytes)
        {
            return Refusal.NoSpace($"{place} rejects writes although {SizeText.Format(left)} are free: a quota may have been reached. "
                + "Raise it; paused guests then resume");
        }
        continued[volume] = (clock.GetTimestamp(), left);
        return null;
    }
}
