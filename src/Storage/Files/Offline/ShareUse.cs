namespace OvirtSpm.Storage.Files.Offline;

/// <summary>Checks that a file domain is unused: no host holds a host id, and no program has locked a volume (F2).</summary>
sealed class ShareUse(FileStorage storage, IHostIds ids, TimeProvider bootClock)
{
    readonly HostUse hosts = new(ids, storage.Uuid, bootClock);

    /// <inheritdoc cref="HostUse.RefuseWhenUsedAsync"/>
    /// <exception cref="Refusal">A host id is held, or a volume is open.</exception>
    public async Task RefuseWhenUsedAsync(string what, bool wait, CancellationToken stop)
    {
        await hosts.RefuseWhenUsedAsync(what, wait, stop);
        await RefuseOpenAsync(what);
    }

    /// <inheritdoc cref="HostUse.RefuseNewcomersAsync"/>
    /// <exception cref="Refusal">A host has joined meanwhile, or a volume is open.</exception>
    public async Task RefuseNewcomersAsync(string what, int own)
    {
        await hosts.RefuseNewcomersAsync(what, own);
        await RefuseOpenAsync(what);
    }

    /// <summary>Checks the file locks, because a guest keeps running after its host's node has stopped.</summary>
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
