namespace OvirtSpm.Linux.Processes;

/// <summary>G11: a socket on which a libvirt guest's QEMU listens for us.</summary>
/// <remarks>
/// All guests run as one user, and the AppArmor of Linux 6.1 checks who creates a socket, but not who connects. libvirt's umask leaves
/// other users no write permission, which a connection needs, so it suffices to change the owner.
/// </remarks>
static class GuestSocket
{
    /// <summary>Whether this is the QMP socket that the manual shows for a guest that is managed by hand.</summary>
    public static bool IsMonitor(string path) =>
        Path.GetDirectoryName(path) == "/var/lib/libvirt/qemu" && path.EndsWith(".spm", StringComparison.Ordinal);

    /// <summary>Lets only root connect from now on. It follows no link, because QEMU can write the directory.</summary>
    /// <returns>False if the socket is missing, or the node is not root.</returns>
    public static bool TryReserve(string path) => Libc.lchown(path, 0, 0) == 0;

    /// <summary>The kernel lists the listener, and under the same path each connection, even before it is accepted.</summary>
    public static bool HasClients(string path) =>
        File.ReadLines("/proc/net/unix").Count(line => line.EndsWith($" {path}", StringComparison.Ordinal)) > 1;
}
