using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>G11: keeps the QEMU of a libvirt guest from the NBD sockets of volumes that are not its own.</summary>
/// <remarks>
/// All guests run as one user, and AppArmor may not check connections. This reads only files, because libvirt keeps a domain locked while
/// its QEMU connects.
/// </remarks>
/// <param name="root">The prefix of libvirt's paths and of <c>/proc</c>.</param>
sealed partial class GuestSockets(string root)
{
    /// <param name="process">The connecting process; 0 if it is outside the node's PID namespace.</param>
    public bool Accepts(string socket, int process)
    {
        if (process == 0 || !Directory.Exists(LibvirtFiles.RunningFolder(root)))
        {
            return true;
        }
        try
        {
            var confinedAs = ProfileOf(process);
            var arguments = File.ReadAllText($"{root}/proc/{process}/cmdline");
            var domain = RunningDomainIn(arguments);
            // A process can rewrite its arguments, but not its AppArmor label.
            if ((confinedAs ?? domain?.Uuid) is not { } guest)
            {
                return true;
            }
            return domain?.Uuid == guest && Names(domain, socket) || SocketGrants.Exists(socket, guest);
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            // A process that has exited may have passed its connection on.
            return false;
        }
    }

    /// <summary>Finds a disk's source, a backing layer or a block job's target. The socket's directory stands for its domain.</summary>
    static bool Names(DomainXml domain, string socket)
    {
        var name = $"/{Path.GetFileName(Path.GetDirectoryName(socket))}/{Path.GetFileName(socket)}";
        return domain.Root.Descendants().Attributes().Any(attribute => attribute.Value.Contains(name, StringComparison.Ordinal));
    }

    /// <summary>libvirt doubles the commas in a guest's name.</summary>
    [GeneratedRegex(@"\x00-name\x00guest=((?:[^,/\x00]|,,)+)")]
    private static partial Regex NameOption();

    [GeneratedRegex("^libvirt-([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})")]
    private static partial Regex GuestProfile();

    /// <returns>The XML that libvirt has recorded for the QEMU with these arguments; null for any other program.</returns>
    DomainXml? RunningDomainIn(string arguments)
    {
        if (NameOption().Match(arguments) is not { Success: true } option)
        {
            return null;
        }
        var name = option.Groups[1].Value.Replace(",,", ",", StringComparison.Ordinal);
        var domain = LibvirtFiles.TryRead(LibvirtFiles.StatusFile(root, name));
        return domain is not null && arguments.Contains($"{domain.Uuid}", StringComparison.Ordinal) ? domain : null;
    }

    /// <returns>The guest whose AppArmor profile confines the process; null if there is none.</returns>
    Guid? ProfileOf(int process)
    {
        // Before Linux 5.8, AppArmor has no directory of its own.
        var attributes = $"{root}/proc/{process}/attr";
        var path = Directory.Exists($"{attributes}/apparmor") ? $"{attributes}/apparmor/current" : $"{attributes}/current";
        try
        {
            return GuestProfile().Match(File.ReadAllText(path)) is { Success: true } label ? Guid.Parse(label.Groups[1].Value) : null;
        }
        catch (IOException)
        {
            // The kernel runs without AppArmor.
            return null;
        }
    }
}
