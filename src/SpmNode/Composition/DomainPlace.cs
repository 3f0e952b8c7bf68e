using OvirtSpm.Contracts;
using OvirtSpm.FilePool;
using OvirtSpm.SpmNode.Linux;
using OvirtSpm.SpmNode.Linux.Btrfs;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>Where a domain is, which also says of what kind it is.</summary>
abstract record DomainPlace
{
    /// <summary>A LUN: a block device, a regular file that stands in for one, or <c>wwid:NAME</c>.</summary>
    public sealed record Device(string Path) : DomainPlace;

    /// <summary>A directory: a domain on files.</summary>
    public sealed record Directory(string Path) : DomainPlace
    {
        public IShare Open() => new LinuxShare(Path);
    }

    /// <summary>On this host's own disks: a directory on btrfs, or <c>vg:NAME</c>.</summary>
    public sealed record Local(string Kind, string Path) : DomainPlace
    {
        /// <summary>Of a thin domain.</summary>
        public string GroupName => Path[VolumeGroup.Length..];
    }

    public const string VolumeGroup = "vg:";

    /// <exception cref="Refusal">A directory without a domain, or with several.</exception>
    public static DomainPlace Of(string given)
    {
        if (given.StartsWith(VolumeGroup, StringComparison.Ordinal))
        {
            return new Local(LocalDomain.Thin, given);
        }
        if (!System.IO.Directory.Exists(given))
        {
            return new Device(given);
        }
        var path = System.IO.Path.TrimEndingDirectorySeparator(System.IO.Path.GetFullPath(given));
        if (File.Exists(System.IO.Path.Combine(path, BtrfsPlaces.DomainFile)))
        {
            return new Local(LocalDomain.Btrfs, path);
        }
        if (IsDomain(path))
        {
            return new Directory(path);
        }
        string[] below;
        try
        {
            below = [.. System.IO.Directory.EnumerateDirectories(path).Where(folder => Guid.TryParseExact(System.IO.Path.GetFileName(folder), "D", out _) && IsDomain(folder))];
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            throw Refusal.Unavailable($"{path} cannot be read: {refused.Message}");
        }
        return below switch
        {
            [var only] => new Directory(only),
            [] => throw Refusal.NotFound($"{path} contains no storage domain. If it is a share, check that it is mounted. 'spm domain "
                + $"create --kind file --domain {path}' creates a new domain there."),
            _ => throw Refusal.Invalid($"{path} contains {below.Length} storage domains. Specify one of them: {string.Join(", ", below)}."),
        };
    }

    static bool IsDomain(string path) => File.Exists(System.IO.Path.Combine(path, DomainFiles.Metadata));
}
