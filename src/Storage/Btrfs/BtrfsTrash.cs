namespace OvirtSpm.Storage.Btrfs;

/// <summary>Deletes removed subvolumes in the background. The next owner deletes any that remain when this process exits.</summary>
sealed class BtrfsTrash(string folder)
{
    static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    readonly SemaphoreSlim woken = new(1);

    public void Wake()
    {
        if (woken.CurrentCount == 0)
        {
            woken.Release();
        }
    }

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await ((Task)woken.WaitAsync(Interval, stop)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await EmptyAsync();
        }
    }

    public Task EmptyAsync() => Task.Run(() => Attempt(() =>
    {
        foreach (var path in Directory.GetFileSystemEntries(folder))
        {
            Attempt(() => Delete(path));
        }
    }));

    static void Attempt(Action delete)
    {
        try
        {
            delete();
        }
        catch (Exception later) when (later is IOException or Refusal or UnauthorizedAccessException)
        {
            // The subvolume is still mounted, or the file system is full. The next pass retries.
        }
    }

    /// <summary>Deletes a path, including any nested subvolumes that a container has created.</summary>
    public static void Delete(string path)
    {
        if (!Path.Exists(path) && new FileInfo(path).LinkTarget is null)
        {
            return;
        }
        if (BtrfsCalls.IsSubvolume(path))
        {
            if (BtrfsCalls.IsReadOnly(path))
            {
                BtrfsCalls.SetReadOnly(path, false);
            }
            if (BtrfsCalls.TryDestroy(path))
            {
                return;
            }
            BtrfsCalls.Unlimit(path);
            foreach (var inner in TreeWalk.Below(path, foldersOnly: true).Where(BtrfsCalls.IsSubvolume).OrderByDescending(inner => inner.Length).ToList())
            {
                BtrfsCalls.TryDestroy(inner);
            }
            if (!BtrfsCalls.TryDestroy(path))
            {
                throw new IOException($"{path} cannot be deleted: something is mounted in it.");
            }
        }
        else if (Directory.Exists(path) && new FileInfo(path).LinkTarget is null)
        {
            Directory.Delete(path, recursive: true);
        }
        else
        {
            File.Delete(path);
        }
    }
}
