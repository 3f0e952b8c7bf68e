using OvirtSpm.Linux;

namespace OvirtSpm.Workflows.Backups;

/// <summary>The directory given to <c>--to</c>: its identity and its locks.</summary>
static class BackupDirectory
{
    /// <summary>The marker is an empty file with a random name, so it fits on a full file system and two hosts cannot collide.</summary>
    const string MarkerPrefix = ".spm-backups-";

    /// <summary>
    /// Creates the directory. Fails if its share is not mounted, or if it is not the directory that earlier backups found at this path.
    /// </summary>
    /// <param name="marks">
    /// Whether to create a marker. False for manual backups, where users may move the directory away and reuse its path.
    /// </param>
    /// <param name="isNew">The user has confirmed the directory.</param>
    public static async Task PrepareAsync(NodeClient node, string directory, bool marks, bool isNew, Action<string> warn)
    {
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        var known = (await node.BackupLocationsAsync()).Where(one => one.Machine == Environment.MachineName).ToList();
        var before = known.Find(one => one.Path == path);
        var (mountPoint, unmounted) = ShareMount.Locate(Resolved(path), known.Select(one => one.MountPoint));
        var hasMarker = before?.Marker is { } expected && File.Exists(Path.Combine(path, expected));
        var problem = isNew || hasMarker ? null
            : unmounted is not null && before?.MountPoint != mountPoint ? $"{unmounted} is not mounted"
            : before?.Marker is { } lost ? $"it lacks the file {lost}, so it is not the directory of the earlier backups" : null;
        if (problem is not null)
        {
            throw Refusal.Unavailable($"no backup was written to {path}: {problem}. "
                + "Mount the backup storage. If you have replaced or emptied it, run the backup once with --new-directory.");
        }
        Directory.CreateDirectory(path);
        var marker = hasMarker ? before!.Marker : marks || before?.Marker is not null ? Mark(path) : null;
        var location = new BackupLocation(Environment.MachineName, path, mountPoint, marker);
        try
        {
            await (location == before ? Task.CompletedTask : node.RecordAsync(location));
        }
        catch (Refusal failed) when (failed.Code is RefusalCode.Unavailable or RefusalCode.NoSpace)
        {
            warn($"the node could not record the directory {path}, so a later backup may not notice if it is missing: {failed.Message}");
        }
    }

    /// <summary>One lock per disk, because all hosts may write to one directory at the same time.</summary>
    public static IDisposable Lock(string directory, string image)
    {
        var folder = Directory.CreateDirectory(Path.Combine(directory, ".locks"), BackupFolder.Private);
        return PlainFile.TryLock(folder.FullName, $"{Guid.Parse(image)}")
            ?? throw Refusal.Conflict($"another backup of this disk to {directory} is running. Wait for it to complete.");
    }

    static string Resolved(string path) => Directory.Exists(path) ? RealPath.OfDirectory(path)
        : Path.Combine(Resolved(Path.GetDirectoryName(path)!), Path.GetFileName(path));

    static string Mark(string path)
    {
        if (Directory.GetFiles(path, $"{MarkerPrefix}*").Min() is not { } marker)
        {
            FileReplacement.Write(marker = Path.Combine(path, $"{MarkerPrefix}{Guid.NewGuid()}"), [], PrivateFile.Mode, replace: true);
        }
        return Path.GetFileName(marker);
    }
}
