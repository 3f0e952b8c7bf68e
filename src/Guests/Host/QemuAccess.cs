using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Host;

/// <summary>Gives libvirt's QEMU access to paths for which libvirt does not, such as NBD sockets and a backup's scratch file.</summary>
/// <param name="guestGroup">The node's --guest-group; if null, the group that distributions run QEMU as (libvirt-qemu or qemu).</param>
sealed class QemuAccess(string? guestGroup)
{
    string? GroupName => guestGroup ?? Array.Find(["libvirt-qemu", "qemu"], name => Groups.Find(name) is not null);

    /// <summary>Lets QEMU create a socket in a directory that is closed to other users.</summary>
    public void AdmitToCreate(string directory)
    {
        if (GroupName is { } known)
        {
            new SocketGroup(known, "--guest-group").AdmitThrough(directory);
            File.SetUnixFileMode(directory, File.GetUnixFileMode(directory) | UnixFileMode.GroupWrite);
        }
    }

    public void AdmitToFile(string path) => Admit(path, isFile: true);

    public void Admit(DiskLayer layer)
    {
        if (!layer.IsDevice)
        {
            Admit(layer.Path, layer.IsFile);
        }
    }

    void Admit(string path, bool isFile)
    {
        if (GroupName is not { } known)
        {
            return;
        }
        try
        {
            var group = new SocketGroup(known, "--guest-group");
            group.AdmitTo(path);
            if (!isFile)
            {
                group.AdmitThrough(Path.GetDirectoryName(path)!);
            }
        }
        catch (UnauthorizedAccessException)
        {
            // The node is not root, or an NFS server maps it to another user. QEMU reports it if it lacks access.
        }
    }
}
