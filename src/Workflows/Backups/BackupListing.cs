using System.IO.Enumeration;
using System.Text.RegularExpressions;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Lists a backup directory for one command. All hosts share it, so a folder is read again only if it may have changed.</summary>
sealed partial class BackupListing(string directory, TimeProvider clock)
{
    /// <summary>How long a file system may give the same time to two changes, if it stores fractions of a second, and if not.</summary>
    static readonly TimeSpan FineTick = TimeSpan.FromMilliseconds(20), CoarseTick = TimeSpan.FromSeconds(2);

    static readonly EnumerationOptions everything = new() { AttributesToSkip = 0 };
    static readonly EnumerationOptions strict = new() { AttributesToSkip = 0, IgnoreInaccessible = false };

    readonly Dictionary<string, Contents> folders = [];

    /// <summary>The folders that this user may not read.</summary>
    public SortedSet<string> Denied { get; } = new(StringComparer.Ordinal);

    /// <summary>Those that the last reading has found.</summary>
    public List<BrokenLink> BrokenLinks { get; private set; } = [];

    /// <summary>The entries of the directory and of its checkpoints' folders.</summary>
    public List<(string Path, bool IsFolder)> Read()
    {
        var own = List(directory);
        BrokenLinks = [.. own.Where(entry => !entry.IsFolder).Select(entry => AsBrokenLink(entry.Path)).OfType<BrokenLink>()];
        var checkpoints = own.Where(entry => entry.IsFolder && AliasTargetOf(entry.Path) is null);
        return [.. own, .. checkpoints.SelectMany(folder => EntriesOf(folder.Path))];
    }

    /// <summary>A checkpoint's name may begin with a dot, a file's not.</summary>
    public List<string> Files() =>
        [.. Read().Where(entry => !entry.IsFolder && Path.GetFileName(entry.Path.AsSpan())[0] != '.').Select(entry => entry.Path)];

    /// <summary>Call this after changing a folder. On an object store, a folder's time may never change.</summary>
    public void Forget(string folder) => folders.Remove(Path.GetFileName(folder));

    /// <returns>The name of the checkpoint of this directory that a link such as <c>latest</c> leads to; otherwise null.</returns>
    public string? AliasTargetOf(string folder)
    {
        if (NextOf(folder) is not { } next || RealPath.Of(folder) is not { } last)
        {
            return null;
        }
        if (IsEntry(last))
        {
            return Path.GetFileName(last);
        }
        // The checkpoint may itself be a link to another drive.
        return IsEntry(next) ? Path.GetFileName(next) : null;
    }

    static FileSystemEnumerable<(string Path, bool IsFolder)> Open(string folder, EnumerationOptions options) =>
        new(folder, (ref entry) => (entry.ToSpecifiedFullPath(), entry.IsDirectory), options);

    static List<(string Path, bool IsFolder)> List(string folder) => [.. Open(folder, everything)];

    /// <returns>Null if the path is no link.</returns>
    static string? NextOf(string path) => new FileInfo(path) is { LinkTarget: { } target } link
        ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(target, RealPath.Of(link.DirectoryName!) ?? link.DirectoryName!)) : null;

    bool IsEntry(string path) => RealPath.Of(Path.GetDirectoryName(path) ?? path) == RealPath.Of(directory);

    /// <summary>A link within the directory does not count, because pruning leaves one such as <c>latest</c> behind.</summary>
    BrokenLink? AsBrokenLink(string path) => NextOf(path) is { } target && RealPath.Of(path) is null && !IsEntry(target)
        ? new(path, target, File.GetLastWriteTimeUtc(path)) : null;

    [GeneratedRegex(@"^([@#$].*|lost\+found|System Volume Information|\.(locks|snapshots?|zfs|Trash.*))$")]
    private static partial Regex SystemFolder();

    List<(string Path, bool IsFolder)> EntriesOf(string folder)
    {
        try
        {
            // Opening the folder makes an NFS client fetch its current time of change.
            using var opened = Open(folder, strict).GetEnumerator();
            var changed = Directory.GetLastWriteTimeUtc(folder);
            var known = folders.GetValueOrDefault(Path.GetFileName(folder));
            if (known?.Changed != changed)
            {
                known = new Contents(changed, clock.GetTimestamp(), IsSettled: false, []);
            }
            if (!known.IsSettled)
            {
                var tick = changed.Ticks % TimeSpan.TicksPerSecond == 0 ? CoarseTick : FineTick;
                var isSettled = clock.GetElapsedTime(known.FirstSeen) > tick;
                known = known with { IsSettled = isSettled, Entries = List(folder) };
            }
            folders[Path.GetFileName(folder)] = known;
            return known.Entries;
        }
        catch (DirectoryNotFoundException)
        {
            // Another host has pruned the folder.
            return [];
        }
        catch (UnauthorizedAccessException)
        {
            if (!SystemFolder().IsMatch(Path.GetFileName(folder)))
            {
                Denied.Add(folder);
            }
            return [];
        }
    }

    /// <param name="FirstSeen">When this process first saw that time of change. The file server's clock may differ from ours.</param>
    /// <param name="IsSettled">The entries were read so much later that any further change gives the folder another time.</param>
    sealed record Contents(DateTime Changed, long FirstSeen, bool IsSettled, List<(string Path, bool IsFolder)> Entries);
}
