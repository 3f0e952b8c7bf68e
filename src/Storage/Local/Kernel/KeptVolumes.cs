namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>What a domain on a local disk has, written down on another disk: when its own is lost, volumes that came from templates can be made anew.</summary>
/// <param name="folder">Null: <c>SPM_KEPT</c>, or the usual one.</param>
sealed class KeptVolumes(Guid domain, string? folder = null)
{
    const string Usual = "/var/lib/spm/kept";

    string Folder => $"{folder ?? Environment.GetEnvironmentVariable("SPM_KEPT") ?? Usual}/{domain}";

    /// <summary>Advice for a bad day: where it cannot be written, all else goes on.</summary>
    public void Keep(VolumeNotes notes) => Try(() =>
    {
        Directory.CreateDirectory(Folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        // Not flushed: it must not make every new volume wait for a second disk.
        var (draft, place) = ($"{Folder}/{notes.Uuid}.part", $"{Folder}/{notes.Uuid}.json");
        File.WriteAllBytes(draft, NotesText.Bytes(notes));
        File.SetUnixFileMode(draft, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        File.Move(draft, place, overwrite: true);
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
            // A read-only root, or no rights there.
        }
    }
}
