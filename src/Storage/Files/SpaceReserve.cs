namespace OvirtSpm.Storage.Files;

/// <summary>F4: spare files and directories, which the SPM renames into place when a full file system cannot create them.</summary>
/// <remarks>
/// Space that was merely freed would go to the next guest or program that writes. A spare keeps its inode and its blocks through the
/// rename. Where overwriting needs new blocks, as on btrfs, each spare that is replaced by the next one frees some.
/// </remarks>
sealed class SpaceReserve(IShare share)
{
    /// <summary>The reserve is refilled only with this much free space, so that it does not take back what it has just released.</summary>
    public const long AmpleBytes = 4 << 20;

    const int Files = 16, Folders = 12, FileBytes = 128 << 10;

    /// <summary>Of each kind, the spares that only a takeover and a hold may use. Nothing can be deleted without those two.</summary>
    const int Essential = 8;

    /// <summary>Creates the missing spares.</summary>
    /// <param name="draft">Returns a new path in the staging directory. A spare must be complete before it can be taken.</param>
    /// <exception cref="Refusal">The space has run out.</exception>
    public async Task RefillAsync(Func<string> draft)
    {
        var folders = await ListAsync(EntryKind.Folder);
        if (folders is [])
        {
            await share.CreateFolderAsync(DomainFiles.Spares);
        }
        foreach (var path in Names("dir", Folders).Except(folders))
        {
            await share.CreateFolderAsync(path);
        }
        foreach (var path in Names("file", Files).Except(await ListAsync(EntryKind.File)))
        {
            await CreateFileAsync(draft(), path);
        }
    }

    /// <inheritdoc cref="IShare.WriteAsync"/>
    /// <param name="isEssential">The file is for a takeover or a hold.</param>
    public Task WriteAsync(string path, ReadOnlyMemory<byte> bytes, bool isEssential) =>
        WithSparesAsync(() => share.WriteAsync(path, bytes), EntryKind.File, path, leave: isEssential ? 0 : Essential);

    /// <inheritdoc cref="IShare.CreateFolderAsync"/>
    /// <param name="isEssential">The directory is for a takeover.</param>
    public Task CreateFolderAsync(string path, bool isEssential) =>
        WithSparesAsync(() => share.CreateFolderAsync(path), EntryKind.Folder, path, leave: isEssential ? 0 : Essential);

    /// <summary>Frees the spare files that are not essential, for a merge that needs a few clusters.</summary>
    public async Task ReleaseAsync()
    {
        while (await FreeOneAsync(Essential))
        {
        }
    }

    /// <param name="leave">How many spares must remain.</param>
    async Task WithSparesAsync(Func<Task> create, EntryKind kind, string path, int leave)
    {
        while (true)
        {
            try
            {
                await create();
                return;
            }
            catch (Refusal full) when (full.Code == RefusalCode.NoSpace)
            {
                if (!await TakeAsync(kind, path, leave) && !await FreeOneAsync(leave))
                {
                    throw;
                }
            }
        }
    }

    /// <remarks>F1: like any creation in a staging directory, the rename fails once a successor has removed that directory.</remarks>
    async Task<bool> TakeAsync(EntryKind kind, string path, int leave)
    {
        var spares = await ListAsync(kind);
        return spares.Count > leave && await share.MoveAsync(spares[0], path) == MoveOutcome.Done;
    }

    async Task<bool> FreeOneAsync(int leave)
    {
        // A domain that was full before its upgrade has only the single file of version 1.1.0.
        if (await share.StatAsync(DomainFiles.Reserve) is not null)
        {
            await share.RemoveAsync(DomainFiles.Reserve);
            return true;
        }
        var spares = await ListAsync(EntryKind.File);
        if (spares.Count <= leave)
        {
            return false;
        }
        await share.RemoveAsync(spares[0]);
        return true;
    }

    async Task<List<string>> ListAsync(EntryKind kind) =>
    [
        .. (await share.ListAsync(DomainFiles.Spares) ?? []).Where(entry => entry.Kind == kind)
            .Select(entry => $"{DomainFiles.Spares}/{entry.Name}"),
    ];

    async Task CreateFileAsync(string draft, string path)
    {
        try
        {
            // Write zeros, because NFS 4.1 does not support fallocate.
            await share.WriteAsync(draft, new byte[FileBytes]);
            await share.MoveAsync(draft, path);
        }
        catch (Refusal)
        {
            await share.RemoveAsync(draft);
            throw;
        }
    }

    static IEnumerable<string> Names(string kind, int count) => Enumerable.Range(1, count).Select(n => $"{DomainFiles.Spares}/{kind}{n}");
}
