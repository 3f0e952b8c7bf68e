namespace OvirtSpm.Linux.Processes;

/// <summary>Creates the directory entry of a Unix socket without a socket. Unlike bind(2), this accepts a long path.</summary>
static class SocketFile
{
    const int SocketType = 0xC000;

    public static void Ensure(string path)
    {
        if (!File.Exists(path) && Libc.mknod(path, SocketType, 0) != 0)
        {
            throw new IOException($"{path} cannot be created.");
        }
    }
}
