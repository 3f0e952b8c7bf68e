namespace OvirtSpm.Storage.Files.Offline;

/// <summary>Refuses what would pull a domain on files from under those who use it: hosts by their ids, programs by their locks (F2).</summary>
sealed class ShareUse(FileStorage storage, IHostIds ids, TimeProvider bootClock)
{
    readonly HostUse hosts = new(ids, storage.Uuid, bootClock);

    /// <inheritdoc cref="HostUse.RefuseWhenUsedAsync"/>
    /// <exception cref="Refusal">Somebody holds a host id, or has a volume open.</exception>
    public async Task RefuseWhenUsedAsync(string what, bool wait, CancellationToken stop)
    {
        await hosts.RefuseWhenUsedAsync(what, wait, stop);
        await RefuseOpenAsync(what);
    }

    /// <inheritdoc cref="HostUse.RefuseNewcomersAsync"/>
    /// <exception cref="Refusal">Somebody came meanwhile, or has a volume open.</exception>
    public async Task RefuseNewcomersAsync(string what, int own)
    {
        await hosts.RefuseNewcomersAsync(what, own);
        await RefuseOpenAsync(what);
    }

    /// <summary>A guest outlives its host's node: it holds its files itself.</summary>
    async Task RefuseOpenAsync(string what)
    {
        foreach (var volume in FileCatalogue.Read(storage.Uuid, await storage.FoldersAsync()).Where(volume => !volume.Info.Has(VolumeProblemKind.NoFile)))
        {
            if (storage.IsOpen(volume))
            {
                throw Refusal.Conflict($"{storage.Share.Path}: {what}: volume {volume.Info.Name} is open in a program on one of the hosts. "
                    + "Stop that program first.");
            }
        }
    }
}
