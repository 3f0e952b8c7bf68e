namespace OvirtSpm.Linux.Processes;

/// <summary>A file that one process of this machine holds locked.</summary>
static class LockFile
{
    const UnixFileMode OwnersOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <remarks>The mode is 0600, because any user who can open the file could lock it and keep the node from starting.</remarks>
    /// <exception cref="IOException">Another process holds the lock, or the file cannot be opened.</exception>
    public static FileStream Take(string path)
    {
        var file = new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.None, UnixCreateMode = OwnersOnly,
        });
        // An earlier release may have created the file with a wider mode.
        File.SetUnixFileMode(file.SafeFileHandle, OwnersOnly);
        return file;
    }
}
