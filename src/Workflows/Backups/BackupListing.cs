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

    /// <summary>The folders that this user may not read, and the links to folders elsewhere that are not there now.</summary>
    public SortedSet<string> Denied { get; } = new(StringComparer.Ordinal);

    /// <summary>The entries of the directory and of its checkpoints' folders.</summary>
    public List<(string Path, bool IsFolder)> Read()
    {
        var own = List(directory);
        Denied.UnionWith(own.Where(entry => !entry.IsFolder).Select(entry => entry.Path).Where(LeadsNowhere));
        var checkpoints = own.Where(entry => entry.IsFolder && !IsAlias(entry.Path));
        return [.. own, .. checkpoints.SelectMany(folder => EntriesOf(folder.Path))];
    }

    /// <summary>A checkpoint's name may begin with a dot, a file's not.</summary>
    public List<string> Files() =>
        [.. Read().Where(entry => !entry.IsFolder && Path.GetFileName(entry.Path.AsSpan())[0] != '.').Select(entry => entry.Path)];

    /// <summary>Call this after changing a folder. On an object store, a folder's time may never change.</summary>
    public void Forget(string folder) => folders.Remove(Path.GetFileName(folder));

    static FileSystemEnumerable<(string Path, bool IsFolder)> Open(string folder, EnumerationOptions options) =>
        new(folder, (ref entry) => (entry.ToSpecifiedFullPath(), entry.IsDirectory), options);

    static List<(string Path, bool IsFolder)> List(string folder) => [.. Open(folder, everything)];

    /// <summary>Whether a folder is a link, such as <c>latest</c>, to a checkpoint that is listed under its own name.</summary>
    bool IsAlias(string folder) => new DirectoryInfo(folder).LinkTarget is not null
        && RealPath.Of(folder) is { } target && Path.GetDirectoryName(target) == RealPath.Of(directory);

    /// <summary>A link within the directory does not count, because pruning leaves one such as <c>latest</c> behind.</summary>
    bool LeadsNowhere(string path) => new FileInfo(path).LinkTarget is not null
        && File.ResolveLinkTarget(Path.GetFullPath(path), returnFinalTarget: false) is { Exists: false } to
        && RealPath.Of(Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(to.FullName))!) != RealPath.Of(directory);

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
