namespace OvirtSpm.Storage.Files;

/// <summary>The space that the volumes' files occupy. Guests grow them without the SPM, so its table does not know.</summary>
/// <remarks>The files are examined in the background, at a limited rate, and only while the metrics are being read.</remarks>
sealed class FileAllocations(FileTerm term, TimeProvider clock)
{
    static readonly TimeSpan ShortestInterval = TimeSpan.FromSeconds(10), IntervalPerFile = TimeSpan.FromMilliseconds(30);

    volatile Dictionary<Guid, long> known = [];
    int isRefreshing;

    public IReadOnlyList<VolumeInfo> Sample()
    {
        if (Interlocked.Exchange(ref isRefreshing, 1) == 0)
        {
            _ = RefreshAsync().NoteDefects("measuring the volumes' files");
        }
        return [.. term.Volumes.All.Select(one => known.TryGetValue(one.Uuid, out var bytes) ? one with { AllocatedBytes = bytes } : one)];
    }

    async Task RefreshAsync()
    {
        await Task.Yield();
        Dictionary<Guid, long> found = [];
        try
        {
            foreach (var file in term.Volumes.All.Select(volume => term.Volumes.File(volume.Uuid)).OfType<FileVolume>())
            {
                found[file.Uuid] = (await term.Share.StatAsync(file.Path))?.AllocatedBytes ?? 0;
            }
            known = found;
        }
        catch (Exception failed) when (failed is IOException or Refusal or ObjectDisposedException)
        {
            // The last values stay, and the node's status reports failing storage.
        }
        await Task.Delay(ShortestInterval + found.Count * IntervalPerFile, clock);
        Volatile.Write(ref isRefreshing, 0);
    }
}
