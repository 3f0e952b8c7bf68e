using System.Text;
using OvirtSpm.Formats;

namespace OvirtSpm.Storage.Files;

/// <summary>Read access to any file domain, including an oVirt domain that has not been adopted.</summary>
/// <param name="Settings">Null for an oVirt domain that has not been adopted.</param>
sealed record FileStorage(IShare Share, DomainMetadata Description, PoolSettings? Settings)
{
    /// <summary>Half of <see cref="Kernel.ShareThreads"/>, so that no other call queues behind a scan.</summary>
    const int FoldersAtOnce = 16;

    public Guid Uuid => Description.Domain;

    /// <summary>Null for a reader that has not opened the domain's records.</summary>
    public FolderCache? Cache { get; init; }

    /// <exception cref="Refusal">The directory contains no domain, or its metadata is invalid.</exception>
    public static async Task<FileStorage> OpenAsync(IShare share)
    {
        var text = await share.ReadAsync(DomainFiles.Metadata)
            ?? throw Refusal.Conflict($"{share.Path} has no {DomainFiles.Metadata}: it is not a storage domain. If a share belongs there, "
                + "check that it is mounted. To create a domain, run 'spm domain create --kind file'.");
        if (DomainMetadata.TryParseLines(Encoding.UTF8.GetString(text).ReplaceLineEndings("\n").TrimStart('\uFEFF').Split('\n'), out var description, out var where) is var error && error != DomainError.None)
        {
            throw Refusal.Damaged($"{share.Path}: {DomainFiles.Metadata} is not valid: {Explain(error, where)} ({error}).");
        }
        return new FileStorage(share, description!, await SettingsAsync(share));
    }

    public async Task<FileTable> VolumesAsync(CancellationToken stop = default) => new(FileCatalogue.Read(Uuid, await FoldersAsync(stop)));

    /// <summary>F2: whether a program on any host has the file locked.</summary>
    public bool IsOpen(FileVolume volume)
    {
        try
        {
            using var file = Share.OpenFile(volume.Path, readOnly: false, Description.BlockSize, 0);
            return !file.TryLock();
        }
        catch (Exception denied) when (denied is IOException or UnauthorizedAccessException)
        {
            // Only root may open a snapshot for writing, and on NFS perhaps not even root.
            using var file = Share.OpenFile(volume.Path, readOnly: true, Description.BlockSize, 0);
            return file.IsLockedByOthers();
        }
    }

    /// <summary>Lists every directory in <c>images</c>.</summary>
    public async Task<IReadOnlyList<ImageFolder>> FoldersAsync(CancellationToken stop = default) =>
        Cache is null ? await ReadFoldersAsync(await FolderNamesAsync(), _ => { }, stop) : await Cache.ScanAsync(stop);

    /// <summary>R54: all volumes, with only the directories read again that the SPM has changed. File sizes may be outdated.</summary>
    /// <param name="reference">A volume whose chain is read in any case.</param>
    public async Task<FileTable> RecentAsync(string? reference = null)
    {
        if (Cache is null)
        {
            return await VolumesAsync();
        }
        var table = await ReadCachedAsync(Cache);
        if (reference is null || VolumeReference.Resolve(reference, table.All) is not VolumeResolution.Found found)
        {
            return table;
        }
        var chain = ImageChain.Of(found.Volume, table.Find) is ImageChain.Whole whole ? whole.Volumes.ToList() : [found.Volume];
        Cache.Forget(chain.Select(layer => table.File(layer.Uuid)!));
        return await ReadCachedAsync(Cache);
    }

    public async Task<List<string>> FolderNamesAsync()
    {
        var entries = await Share.ListAsync(DomainFiles.Images)
            ?? throw Refusal.Damaged($"{Share.Path}: the directory '{DomainFiles.Images}' is missing.");
        return [.. entries.Where(entry => entry.Kind == EntryKind.Folder).Select(entry => entry.Name)];
    }

    /// <summary>Reads several directories at once. One that was deleted meanwhile is skipped.</summary>
    /// <param name="onRead">Called for each directory as soon as it has been read.</param>
    public async Task<IReadOnlyList<ImageFolder>> ReadFoldersAsync(
        IEnumerable<string> names, Action<ImageFolder> onRead, CancellationToken stop)
    {
        List<string> wanted = [.. names];
        var (read, taken) = (new ImageFolder?[wanted.Count], -1);
        await Task.WhenAll(Enumerable.Range(0, Math.Min(FoldersAtOnce, wanted.Count)).Select(_ => ReadNextAsync()));
        return [.. read.OfType<ImageFolder>()];

        async Task ReadNextAsync()
        {
            while (Interlocked.Increment(ref taken) is var index && index < wanted.Count)
            {
                stop.ThrowIfCancellationRequested();
                if (await Share.ListAsync($"{DomainFiles.Images}/{wanted[index]}", VolumeText.Suffix) is { } entries)
                {
                    onRead(read[index] = new ImageFolder(wanted[index], entries));
                }
            }
        }
    }

    static async Task<FileTable> ReadCachedAsync(FolderCache cache)
    {
        var table = await cache.ReadAsync();
        // A damaged volume is read every time, because a repair by hand announces nothing.
        cache.Forget(table.All.Where(volume => volume.Problems.Count > 0).Select(volume => table.File(volume.Uuid)!));
        return table;
    }

    /// <returns>Null if the settings file does not exist.</returns>
    public static async Task<PoolSettings?> SettingsAsync(IShare share)
    {
        if (await share.ReadAsync(DomainFiles.Settings) is not { } bytes)
        {
            return null;
        }
        return PoolSettings.TryParse(bytes, out var settings, out var why) ? settings : throw Refusal.Damaged(
            $"{share.Path}: {DomainFiles.Settings} is not valid: {why}. The domain is not served without known timeouts. "
                + "Restore the file from a backup. If there is none, stop all hosts' nodes, delete the file, and run 'spm domain release' "
                + "and 'spm domain adopt'. That keeps the disks, but not the domain's settings, tokens and certificates.");
    }

    static string Explain(DomainError error, string where) => error switch
    {
        DomainError.NoMetadata => "it is empty",
        DomainError.BadTag => $"the line '{where}' is not KEY=VALUE",
        DomainError.DuplicateKey => $"the key {where} appears twice with different values",
        DomainError.WrongChecksum => "its checksum does not match: a line was changed by hand or lost; restore it",
        _ => Explanation.Of(error, where),
    };
}
