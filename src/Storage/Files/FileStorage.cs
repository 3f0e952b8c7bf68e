using System.Text;
using OvirtSpm.Formats;

namespace OvirtSpm.Storage.Files;

/// <summary>Read access to any file domain, including an oVirt domain that has not been adopted.</summary>
/// <param name="Settings">Null for an oVirt domain that has not been adopted.</param>
sealed record FileStorage(IShare Share, DomainMetadata Description, PoolSettings? Settings)
{
    public Guid Uuid => Description.Domain;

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

    public async Task<FileTable> VolumesAsync() => new(FileCatalogue.Read(Uuid, await FoldersAsync()));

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

    /// <summary>Lists every directory in <c>images</c>, concurrently.</summary>
    public async Task<IReadOnlyList<ImageFolder>> FoldersAsync()
    {
        var names = (await Share.ListAsync(DomainFiles.Images)
            ?? throw Refusal.Damaged($"{Share.Path}: the directory '{DomainFiles.Images}' is missing."))
            .Where(entry => entry.Kind == EntryKind.Folder).Select(entry => entry.Name).ToList();
        // The share limits the concurrency. A directory that was deleted meanwhile is skipped.
        var read = await Task.WhenAll(names.Select(async name => await Share.ListAsync($"{DomainFiles.Images}/{name}", VolumeText.Suffix) is { } entries ? new ImageFolder(name, entries) : null));
        return [.. read.OfType<ImageFolder>()];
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
