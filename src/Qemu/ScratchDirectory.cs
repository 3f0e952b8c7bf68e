namespace OvirtSpm.Qemu;

/// <summary>
/// A temporary directory with mode 0700 for one operation. If its process is killed, a later <see cref="RemoveLeftovers"/> removes it.
/// </summary>
/// <remarks>
/// A lock file marks the directory as in use. The kernel releases the lock however the process exits and, unlike a pid, the lock is valid
/// in every container that sees the directory.
/// </remarks>
sealed class ScratchDirectory : IDisposable
{
    const string LockName = "lock";
    const int Attempts = 20;
    const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>A directory without a lock file may still be being created, until it reaches this age.</summary>
    static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(1);

    readonly FileStream inUse;

    ScratchDirectory(string path, FileStream inUse) => (Path, this.inUse) = (path, inUse);

    public string Path { get; }

    /// <param name="root">The parent directory.</param>
    /// <param name="prefix">
    /// Keep it short if the directory holds sockets: their paths are limited to 103 bytes, and may already contain two UUIDs.
    /// </param>
    public static ScratchDirectory Create(string root, string prefix, string suffix = "")
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            var path = System.IO.Path.Combine(root, prefix + Guid.NewGuid().ToString("N")[..8] + suffix);
            Directory.CreateDirectory(path, Private);
            if (TryLock(path, FileMode.CreateNew) is { } inUse)
            {
                return new ScratchDirectory(path, inUse);
            }
            // A concurrent RemoveLeftovers locked the new file first, and will remove the directory. Try another name.
        }
        throw new IOException($"no file can be created and locked in {root}. Check that file system and its free space.");
    }

    public string At(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose() => RemoveAndUnlock(Path, inUse);

    static void RemoveAndUnlock(string directory, FileStream? inUse)
    {
        var owner = OwnDirectory.OwnerOf(directory);
        Remove(directory);
        inUse?.Dispose();
        // NFS and FUSE keep a deleted file under a hidden name until it is closed.
        if (OwnDirectory.IsOwnedBy(directory, owner))
        {
            Remove(directory);
        }
    }

    /// <summary>
    /// Deliberately not recursive: QEMU's tools can write here, and a compromised one could plant a symlink to redirect a recursive removal
    /// that runs as root.
    /// </summary>
    static void Remove(string directory)
    {
        try
        {
            FileReplacement.TrySetMode(directory, Private);
            foreach (var file in Directory.EnumerateFileSystemEntries(directory))
            {
                File.Delete(file);
            }
            Directory.Delete(directory);
        }
        catch (Exception stays) when (stays is IOException or UnauthorizedAccessException)
        {
            // A later RemoveLeftovers tries again.
        }
    }

    /// <summary>
    /// Kills the tools that still run in the directories of dead processes, and removes those directories. Skips those of other users.
    /// </summary>
    public static void RemoveLeftovers(string root, string prefix, string suffix = "")
    {
        var mappedOwner = new Lazy<uint?>(() => OwnerOfNewEntries(root));
        bool IsOurs(string directory) => OwnDirectory.IsOurs(directory) || OwnDirectory.IsOwnedBy(directory, mappedOwner.Value);

        foreach (var directory in Directory.GetDirectories(root, $"{prefix}*{suffix}").Where(IsOurs))
        {
            try
            {
                using var inUse = TryLock(directory, FileMode.Open);
                if (inUse is not null || IsAbandoned(directory))
                {
                    KillTools(directory);
                    RemoveAndUnlock(directory, inUse);
                }
            }
            catch (Exception stays) when (stays is IOException or UnauthorizedAccessException)
            {
                // Cleanup must not fail the caller's operation; the next call tries again.
            }
        }
    }

    /// <summary>A share can give this user's files another owner, as NFS does with <c>root_squash</c>.</summary>
    /// <returns>Null if nothing can be created there.</returns>
    static uint? OwnerOfNewEntries(string root)
    {
        var probe = System.IO.Path.Combine(root, $".spm-owner-{Guid.NewGuid():N}");
        try
        {
            uint? owner;
            using (var file = File.OpenHandle(probe, FileMode.CreateNew, FileAccess.Write))
            {
                // Another user could replace the name, but not the open file.
                owner = OwnDirectory.OwnerOf($"/proc/self/fd/{file.DangerousGetHandle()}");
            }
            File.Delete(probe);
            return owner;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <returns>Null if the lock is already held, or the file is gone.</returns>
    static FileStream? TryLock(string directory, FileMode mode)
    {
        var path = System.IO.Path.Combine(directory, LockName);
        FileStream? file = null;
        try
        {
            file = new FileStream(path, mode, FileAccess.ReadWrite, FileShare.None, 1);
            // The lock is meaningless if the file was removed between opening and locking it.
            if (File.Exists(path))
            {
                return file;
            }
        }
        catch (IOException)
        {
            // Another process holds the lock, or the file is gone.
        }
        file?.Dispose();
        return null;
    }

    static bool IsAbandoned(string directory)
    {
        try
        {
            return !File.Exists(System.IO.Path.Combine(directory, LockName))
                && DateTime.UtcNow - Directory.GetLastWriteTimeUtc(directory) > GracePeriod;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>
    /// Kills the QEMU tools that use the directory as their working directory or in an argument. Other programs are left alone.
    /// </summary>
    static void KillTools(string directory)
    {
        bool IsTool(int pid)
        {
            try
            {
                var words = File.ReadAllText($"/proc/{pid}/cmdline").Split('\0');
                return System.IO.Path.GetFileName(words[0]) is "qemu-img" or "qemu-storage-daemon" or "setpriv"
                    && (System.IO.Path.GetFileName(new FileInfo($"/proc/{pid}/cwd").LinkTarget) == System.IO.Path.GetFileName(directory) || words.Any(word => word.Contains(directory + "/", StringComparison.Ordinal)));
            }
            catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        }

        foreach (var entry in Directory.EnumerateDirectories("/proc"))
        {
            if (int.TryParse(System.IO.Path.GetFileName(entry), out var pid) && IsTool(pid) && ProcessIdentity.Of(pid) is { } tool)
            {
                tool.Signal(Native.SIGKILL, IsTool);
            }
        }
    }
}
