namespace OvirtSpm.Linux.Processes;

/// <summary>A file that one process of this machine holds locked.</summary>
static class LockFile
{
    const UnixFileMode OwnersOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <remarks>Whoever can open the file can lock it, and no node would start any more: other users cannot.</remarks>
    /// <exception cref="IOException">Another process holds it.</exception>
    public static FileStream Take(string path)
    {
        var file = new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.None, UnixCreateMode = OwnersOnly,
        });
        // One that an older version left there.
        File.SetUnixFileMode(file.SafeFileHandle, OwnersOnly);
        return file;
    }
}
