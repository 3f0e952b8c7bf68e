namespace OvirtSpm.Linux.Processes;

/// <summary>A group of this host whose members may open sockets of the node.</summary>
/// <param name="option">The option that specified the group, for error messages.</param>
sealed class SocketGroup(string name, string option)
{
    const UnixFileMode ForGroup = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    /// <exception cref="Refusal">This host has no such group.</exception>
    uint Id => Groups.Find(name) ?? throw Refusal.Invalid($"group '{name}' does not exist on this host. Create it, or correct {option}.");

    /// <exception cref="Refusal">This host has no such group.</exception>
    /// <exception cref="UnauthorizedAccessException">The socket cannot be given to the group.</exception>
    public void AdmitTo(string socket)
    {
        SetGroup(socket);
        File.SetUnixFileMode(socket, ForGroup);
    }

    /// <summary>Leaves a file alone unless root is both its owner and its group, because someone may depend on another.</summary>
    public unsafe void AdmitToFileOfRoot(string path)
    {
        FileStatus status;
        if (Libc.statx(Libc.AT_FDCWD, path, Libc.AT_STATX_FORCE_SYNC, Libc.STATX_BASIC_STATS, &status) == 0
            && status is { User: 0, Group: 0 })
        {
            AdmitTo(path);
        }
    }

    /// <summary>Lets the group traverse a directory, without granting permission to list it.</summary>
    public void AdmitThrough(string directory)
    {
        SetGroup(directory);
        File.SetUnixFileMode(directory, File.GetUnixFileMode(directory) | UnixFileMode.GroupExecute);
        LetThrough(Path.GetDirectoryName(directory)!);
    }

    /// <summary>Lets all users traverse a directory. It must contain only sockets and directories of sockets.</summary>
    public static void LetThrough(string directory) =>
        File.SetUnixFileMode(directory, File.GetUnixFileMode(directory) | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute);

    void SetGroup(string path)
    {
        if (Native.chown(path, Native.geteuid(), Id) != 0)
        {
            throw new UnauthorizedAccessException($"{path} cannot be assigned to the group '{name}'");
        }
    }
}
