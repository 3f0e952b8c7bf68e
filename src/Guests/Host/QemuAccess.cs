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

    /// <summary>Another host's libvirt gives a shared file back to root when its own copy of the guest ends.</summary>
    public void AdmitAgainToFile(string path) => TryAdmit(group => group.AdmitToFileOfRoot(path));

    public void Admit(DiskLayer layer)
    {
        if (!layer.IsDevice)
        {
            TryAdmit(group =>
            {
                group.AdmitTo(layer.Path);
                if (!layer.IsFile)
                {
                    group.AdmitThrough(Path.GetDirectoryName(layer.Path)!);
                }
            });
        }
    }

    void TryAdmit(Action<SocketGroup> admit)
    {
        if (GroupName is not { } known)
        {
            return;
        }
        try
        {
            admit(new SocketGroup(known, "--guest-group"));
        }
        catch (UnauthorizedAccessException)
        {
            // The node is not root, or an NFS server maps it to another user. QEMU reports it if it lacks access.
        }
    }
}
