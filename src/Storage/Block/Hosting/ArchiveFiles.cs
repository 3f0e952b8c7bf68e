using OvirtSpm.Linux.Processes;
using OvirtSpm.Storage.Block.Repair;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Metadata archives as files: <c>STATE/metadata/DOMAIN-EPOCH-SEQNO.vg</c>.</summary>
static class ArchiveFiles
{
    public const int Retained = 8;

    const long LargestFileBytes = 64 << 20;

    public static string DirectoryOf(string state) => Path.Combine(Path.GetFullPath(state), "metadata");

    /// <exception cref="Refusal">The file is damaged, or is not metadata.</exception>
    public static MetadataArchive Read(string path) => new FileInfo(path).Length is > LargestFileBytes and var length
        ? throw Refusal.Invalid($"{path} is {length} bytes long, too large for volume group metadata.")
        : MetadataArchive.Parse(path, File.ReadAllBytes(path));

    /// <summary>The intact archives in a directory and its subdirectories, the most recently written first.</summary>
    public static IEnumerable<MetadataArchive> Search(string directory, Action<string> warn) =>
        List(directory, "*.vg").Select(file => TryRead(file.FullName, warn)).OfType<MetadataArchive>();

    public static void Write(string directory, VolumeGroup group, byte[] archive)
    {
        Directory.CreateDirectory(directory);
        var path = Path.Combine(directory, $"{group.Name}-{group.Version.Epoch}-{group.Seqno}.vg");
        FileReplacement.Write(path, archive, UnixFileMode.UserRead | UnixFileMode.UserWrite, replace: true);
        var older = List(directory, $"{group.Name}-*.vg").Where(file => file.FullName != path).Skip(Retained - 1);
        foreach (var file in older.Concat(List(directory, $"{group.Name}-*.part")))
        {
            file.Delete();
        }
    }

    static List<FileInfo> List(string directory, string pattern)
    {
        var options = new EnumerationOptions
        {
            RecurseSubdirectories = true, MaxRecursionDepth = 3, AttributesToSkip = FileAttributes.ReparsePoint,
        };
        return Directory.Exists(directory)
            ? [.. new DirectoryInfo(directory).EnumerateFiles(pattern, options).OrderByDescending(file => file.LastWriteTimeUtc)] : [];
    }

    static MetadataArchive? TryRead(string path, Action<string> warn)
    {
        try
        {
            return Read(path);
        }
        catch (Exception unreadable) when (Defects.IsExpected(unreadable))
        {
            warn($"an archive is skipped: {unreadable.Message}");
            return null;
        }
    }
}
