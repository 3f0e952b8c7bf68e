using OvirtSpm.Coordination;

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

    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) => loops.EveryAsync("freeing space", TimeSpan.Zero, async () =>
    {
        await woken.WaitAsync(Interval, stop);
        await EmptyAsync();
    }, stop);

    /// <summary>A subvolume that is still mounted keeps no other from being deleted.</summary>
    public Task EmptyAsync() => Task.Run(() =>
    {
        Exception? failure = null;
        foreach (var path in Directory.Exists(folder) ? Directory.GetFileSystemEntries(folder) : [])
        {
            try
            {
                Delete(path);
            }
            catch (Exception failed) when (Defects.IsExpected(failed))
            {
                failure ??= failed;
            }
        }
        return failure is null ? Task.CompletedTask : Task.FromException(failure);
    });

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
