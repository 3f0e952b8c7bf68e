using System.Text;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>
/// A copy of a local domain's volume list on another disk, so that volumes can be recreated from their templates if the domain's disk is
/// lost.
/// </summary>
/// <param name="folder">Null for <c>SPM_KEPT</c>, or the default directory if that is not set.</param>
sealed class KeptVolumes(Guid domain, string? folder = null)
{
    const string DefaultFolder = "/var/lib/spm/kept";

    public string Folder => $"{folder ?? Environment.GetEnvironmentVariable("SPM_KEPT") ?? DefaultFolder}/{domain}";

    /// <summary>Saves a volume's metadata. Errors are ignored, because the copy is needed only for disaster recovery.</summary>
    public void Keep(VolumeNotes notes) => Try(() =>
    {
        Directory.CreateDirectory(Folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        // The file is not flushed, so that creating a volume does not wait for a second disk.
        var json = Encoding.UTF8.GetString(NotesText.Bytes(notes));
        FileReplacement.WriteUnflushed($"{Folder}/{notes.Uuid}.json", json, PrivateFile.Mode);
    });

    public void Forget(Guid volume) => Try(() => File.Delete($"{Folder}/{volume}.json"));

    public void ForgetAll() => Try(() =>
    {
        if (Directory.Exists(Folder))
        {
            Directory.Delete(Folder, recursive: true);
        }
    });

    public IReadOnlyList<VolumeNotes> Read() => [.. NotesText.ReadAll(Folder)];

    static void Try(Action write)
    {
        try
        {
            write();
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            // For example, the root file system is read-only, or permission is denied.
        }
    }
}
