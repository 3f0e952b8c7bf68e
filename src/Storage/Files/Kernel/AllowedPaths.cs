using System.Runtime.InteropServices;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>
/// The directories from which files may be adopted, listed one per line. The restriction is needed because the SPM runs as root and its
/// clients may be remote.
/// </summary>
internal sealed unsafe class AllowedPaths(string list)
{
    public const string DefaultList = "/etc/spm/allowed-paths";

    /// <summary>
    /// Hard-links a regular file from an allowed directory. Symbolic links below that directory are not followed, so the path cannot be
    /// redirected after the check.
    /// </summary>
    /// <returns>0 on success; otherwise the errno.</returns>
    /// <exception cref="Refusal">The file may not be adopted.</exception>
    public int Link(string file, string name) => WithAllowed(file, (opened, links) =>
    {
        if (links > 1)
        {
            throw Refusal.Conflict($"cannot adopt {file}: it has other hard links, which would change with the disk. Use "
                + "'spm volume import' to copy it.");
        }
        return Libc.linkat(Libc.AT_FDCWD, opened, Libc.AT_FDCWD, name, Libc.AT_SYMLINK_FOLLOW) == 0 ? 0 : Marshal.GetLastPInvokeError();
    });

    /// <exception cref="Refusal">The file is outside the allowed directories, or belongs to a domain.</exception>
    public void Require(string file) => WithAllowed(file, (_, _) => 0);

    /// <param name="use">Gets a path of the open file, and its number of hard links.</param>
    int WithAllowed(string file, Func<string, uint, int> use)
    {
        if (!Path.IsPathRooted(file) || file.Split('/').Any(part => part is ".." or "."))
        {
            throw Refusal.Invalid($"cannot adopt '{file}': specify the absolute path of the file, without '..'.");
        }
        bool IsInside(string relative) => relative != "." && !relative.StartsWith("../", StringComparison.Ordinal) && relative != file;
        var (folder, below) = Read().Select(one => (one, Path.GetRelativePath(one, file))).FirstOrDefault(one => IsInside(one.Item2));
        if (folder is null)
        {
            throw Refusal.Conflict(
                $"cannot adopt {file}: it is not under any directory listed in {list}. Add its directory to that list on the SPM host.");
        }
        var root = Libc.open(folder, Libc.O_PATH | Libc.O_CLOEXEC, 0);
        if (root < 0)
        {
            throw Refusal.NotFound($"cannot adopt {file}: {folder} cannot be opened: {Errno.Text(Marshal.GetLastPInvokeError())}.");
        }
        var opened = -1;
        try
        {
            opened = OpenBelow(root, below, file);
            FileStatus status;
            if (Libc.statx(opened, "", Libc.AT_EMPTY_PATH, Libc.STATX_BASIC_STATS, &status) != 0 || (status.Mode & Libc.S_IFMT) != Libc.S_IFREG)
            {
                throw Refusal.Conflict($"cannot adopt {file}: it is not a regular file.");
            }
            if (DomainOf($"/proc/self/fd/{opened}") is { } domain)
            {
                throw Refusal.Conflict($"cannot adopt {file}: it belongs to the storage domain in {domain}, which would lose it. "
                    + "Use 'spm volume create --from' to copy a volume.");
            }
            return use($"/proc/self/fd/{opened}", status.Links);
        }
        finally
        {
            _ = Libc.close(root);
            if (opened >= 0)
            {
                _ = Libc.close(opened);
            }
        }
    }

    /// <summary>Opens the path one component at a time, because systemd blocks openat2 for a service with RestrictSUIDSGID.</summary>
    /// <returns>A descriptor that the caller closes.</returns>
    static int OpenBelow(int root, string below, string file)
    {
        var at = root;
        foreach (var part in below.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            var (next, errno) = (Libc.openat(at, part, Libc.O_PATH | Libc.O_NOFOLLOW | Libc.O_CLOEXEC, 0), Marshal.GetLastPInvokeError());
            if (at != root)
            {
                _ = Libc.close(at);
            }
            at = next >= 0 ? next : throw (errno is Errno.ENOENT or Errno.ENOTDIR
                ? Refusal.NotFound($"cannot adopt {file}: it does not exist.")
                : Refusal.Unavailable($"cannot adopt {file}: {Errno.Text(errno)}."));
            FileStatus status;
            if (Libc.statx(at, "", Libc.AT_EMPTY_PATH, Libc.STATX_TYPE, &status) != 0 || (status.Mode & Libc.S_IFMT) == Libc.S_IFLNK)
            {
                _ = Libc.close(at);
                throw Refusal.Conflict($"cannot adopt {file}: it is a link, or its path contains one. Specify the resolved path.");
            }
        }
        return at;
    }

    /// <summary>Finds the domain that contains the file, if any: an allowed directory may have a domain below it.</summary>
    static string? DomainOf(string opened)
    {
        var folder = Path.GetDirectoryName(new FileInfo(opened).LinkTarget);
        while (folder is not null && !File.Exists(Path.Combine(folder, DomainFiles.Metadata)))
        {
            folder = Path.GetDirectoryName(folder);
        }
        return folder;
    }

    string[] Read()
    {
        FileStatus status;
        if (Libc.statx(Libc.AT_FDCWD, list, 0, Libc.STATX_BASIC_STATS, &status) != 0)
        {
            return [];
        }
        // The list controls which files the SPM takes, so only root may be able to write it.
        return status.User == 0 && (status.Mode & 0b000_010_010) == 0
            ? [.. File.ReadLines(list).Select(line => line.Trim()).Where(line => line.StartsWith('/')).Select(line => line.Length > 1 ? line.TrimEnd('/') : line)]
            : throw Refusal.Conflict(
                $"{list} is not trusted: it must be owned by root and writable only by root ('chown root: {Shell.Word(list)}; "
                    + $"chmod 644 {Shell.Word(list)}').");
    }
}
