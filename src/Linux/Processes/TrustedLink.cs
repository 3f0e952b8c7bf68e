using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux.Processes;

/// <summary>Follows the symbolic links that no other user can have created or moved to their place.</summary>
static unsafe class TrustedLink
{
    const int MostLinks = 40, WritableByOthers = 0b000_010_010;

    /// <summary>Follows a link if it and its folder belong to root or the caller, and only the owner can write to that folder.</summary>
    /// <returns>The path itself if it is no link, and otherwise the last target, which need not exist.</returns>
    /// <exception cref="Refusal">Another user may have placed one of the links, or they form a loop.</exception>
    public static string Follow(string path)
    {
        var reached = path;
        for (var count = 0; new FileInfo(reached).LinkTarget is not null; count++)
        {
            if (count == MostLinks)
            {
                throw Refusal.Damaged($"{path} is a symbolic link that leads into a loop. Remove or replace it.");
            }
            reached = TargetOf(reached);
        }
        return reached;
    }

    static string TargetOf(string link)
    {
        // The handle keeps another user from exchanging the folder between the check and the reading of the link.
        var descriptor = Libc.open(Path.GetDirectoryName(Path.GetFullPath(link))!, Libc.O_PATH | Libc.O_CLOEXEC, 0);
        if (descriptor < 0)
        {
            throw ImageFile.FailureOf(link, Marshal.GetLastPInvokeError());
        }
        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        var (folder, name) = ($"/proc/self/fd/{descriptor}", Path.GetFileName(link));
        if (!IsProtected(descriptor, name) || new FileInfo($"{folder}/{name}").LinkTarget is not { } text)
        {
            throw Refusal.Damaged($"{link} is a symbolic link that another user may have placed, so it is not followed. The link and "
                + "its folder must belong to root or to you, and only the owner may have write access to the folder.");
        }
        var target = Path.TrimEndingDirectorySeparator(Path.Combine(new FileInfo(folder).LinkTarget!, text));
        // .NET resolves '..' as text, which is wrong after a link.
        var parent = RealPath.Of(Path.GetDirectoryName(target) ?? target);
        return parent is null ? target : Path.Combine(parent, Path.GetFileName(target));
    }

    static bool IsProtected(int folder, string name)
    {
        static bool IsTrusted(uint user) => user == 0 || user == Libc.geteuid();

        FileStatus ofFolder, ofLink;
        return Libc.statx(folder, "", Libc.AT_EMPTY_PATH, Libc.STATX_BASIC_STATS, &ofFolder) == 0
            && Libc.statx(folder, name, Libc.AT_SYMLINK_NOFOLLOW, Libc.STATX_BASIC_STATS, &ofLink) == 0
            && IsTrusted(ofFolder.User) && IsTrusted(ofLink.User) && (ofFolder.Mode & WritableByOthers) == 0;
    }
}
