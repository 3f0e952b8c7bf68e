using System.Globalization;
using System.Text.RegularExpressions;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux;

/// <summary>The mount that contains a directory, and whether its file locks are visible to other hosts.</summary>
/// <param name="Point">The mount point.</param>
/// <param name="FileSystem">The file system type, such as <c>nfs4</c>.</param>
/// <param name="Source">A device, or <c>SERVER:/PATH</c>.</param>
sealed partial record ShareMount(string Point, string FileSystem, string Source, IReadOnlyList<string> Options)
{
    /// <summary>File systems that only one host can mount.</summary>
    static readonly HashSet<string> Local = ["ext2", "ext3", "ext4", "xfs", "btrfs", "f2fs", "jfs", "zfs", "bcachefs", "tmpfs", "overlay"];

    /// <summary>A parameter of the nfs kernel module; off by default.</summary>
    const string LostLocks = "/sys/module/nfs/parameters/recover_lost_locks";

    public bool IsNfs => FileSystem is "nfs" or "nfs4";

    /// <summary>oVirt's storage type for a domain on this mount.</summary>
    /// <param name="oneHost">No other host will use the domain, regardless of the file system.</param>
    public string TypeFor(bool oneHost) => oneHost || Local.Contains(FileSystem) ? "LOCALFS" : IsNfs ? "NFS" : "POSIXFS";

    /// <summary>Finds a directory's mount on this host.</summary>
    /// <exception cref="Refusal">The directory cannot be opened, or its file system is not mounted.</exception>
    public static ShareMount Of(string directory)
    {
        var mount = Of(RealPath.OfDirectory(directory), File.ReadLines("/proc/self/mountinfo"),
            File.Exists("/etc/fstab") ? File.ReadLines("/etc/fstab") : []);
        return mount.IsNfs && File.Exists(LostLocks) && File.ReadAllText(LostLocks).Trim() is not ("N" or "0") ? mount with { Options = [.. mount.Options, "recover_lost_locks"] } : mount;
    }

    /// <param name="directory">An absolute path with links resolved.</param>
    /// <param name="mountInfo">Lines of <c>/proc/self/mountinfo</c>.</param>
    /// <param name="fstab">Lines of <c>/etc/fstab</c>.</param>
    /// <exception cref="Refusal">The directory's file system is not mounted.</exception>
    public static ShareMount Of(string directory, IEnumerable<string> mountInfo, IEnumerable<string> fstab)
    {
        // A later mount hides an earlier one at the same place.
        var mounts = mountInfo.Select(Parse).OfType<ShareMount>().ToList();
        if (Unmounted(directory, mounts, PointsOf(fstab)) is { } missing)
        {
            throw Refusal.Unavailable($"{directory}: /etc/fstab lists a file system for {missing}, but it is not mounted: "
                + $"the domain would be stored on the underlying disk. Run 'mount {Shell.Word(missing)}', then try again.");
        }
        return mounts.Where(mount => IsBelow(directory, mount.Point)).Select((mount, at) => (mount, at)).OrderBy(one => one.mount.Point.Length).ThenBy(one => one.at).Select(one => one.mount).LastOrDefault()
            ?? throw Refusal.Unavailable($"{directory}: the kernel lists no mount that contains it. "
                + "In a chroot, make the root a mount point first: 'mount --bind ROOT ROOT'.");
    }

    /// <summary>The lease time of the NFS server, in seconds; null on another file system, or if the kernel does not show it.</summary>
    public int? ReadLeaseSeconds() => IsNfs ? LeaseSecondsIn(File.ReadLines("/proc/self/mountstats")) : null;

    /// <param name="mountStats">Lines of <c>/proc/self/mountstats</c>.</param>
    public int? LeaseSecondsIn(IEnumerable<string> mountStats)
    {
        var (isOwn, seconds) = (false, (int?)null);
        foreach (var line in mountStats)
        {
            if (line.Split(' ') is ["device", _, "mounted", "on", var point, ..])
            {
                // A later mount hides an earlier one at the same place.
                isOwn = Unescape(point) == Point;
                seconds = isOwn ? null : seconds;
            }
            else if (isOwn && LeaseTime().Match(line) is { Success: true } lease)
            {
                seconds = int.Parse(lease.Groups[1].Value, CultureInfo.InvariantCulture);
            }
        }
        return seconds;
    }

    /// <summary>The mount point that holds a path, and one that should hold it but is not mounted.</summary>
    /// <param name="path">An absolute path with links resolved. It need not exist.</param>
    /// <param name="expected">Mount points in addition to those of <c>/etc/fstab</c>.</param>
    public static (string Point, string? Missing) Locate(string path, IEnumerable<string> expected)
    {
        var mounts = File.ReadLines("/proc/self/mountinfo").Select(Parse).OfType<ShareMount>().ToList();
        expected = expected.Where(point => point != "/").Concat(PointsOf(File.Exists("/etc/fstab") ? File.ReadLines("/etc/fstab") : []));
        return (mounts.Select(mount => mount.Point).Where(point => IsBelow(path, point)).MaxBy(point => point.Length) ?? "/",
            Unmounted(path, mounts, expected));
    }

    static string? Unmounted(string path, List<ShareMount> mounts, IEnumerable<string> expected) =>
        expected.FirstOrDefault(point => IsBelow(path, point) && !mounts.Exists(mount => mount.Point == point));

    static IEnumerable<string> PointsOf(IEnumerable<string> fstab) => fstab
        .Select(line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))
        .Where(words => words.Length >= 3 && !words[0].StartsWith('#') && words[1].StartsWith('/') && words[1] != "/")
        .Select(words => Unescape(words[1]).TrimEnd('/'));

    /// <summary>Returns why this mount's locks cannot be trusted to keep two hosts from writing at once.</summary>
    /// <returns>Null if the locks can be trusted, or if the file system is local.</returns>
    public string? WhyNotShared() =>
        Local.Contains(FileSystem) ? null
        : !IsNfs ? $"it is on {FileSystem}, whose locks are not known to exclude other hosts"
        : Options.Any(option => option is "nolock"
            || (option.StartsWith("local_lock=", StringComparison.Ordinal) && option != "local_lock=none"))
            ? "it is mounted with locks that apply to this host only (nolock, local_lock)"
        : Options.Contains("recover_lost_locks") ? $"this host reclaims lost locks ({LostLocks}), which allows late writes"
        : Options.FirstOrDefault(option => option.StartsWith("vers=", StringComparison.Ordinal)) is not { } version ? null
        : !version.StartsWith("vers=4", StringComparison.Ordinal)
            ? $"it is mounted with NFS {version[5..]}, whose server does not release the locks of a host that is down"
        : version is "vers=4" or "vers=4.0" ? "it is mounted with NFS 4.0, whose server may execute a retransmitted request twice; "
            + "4.1 and later do not"
        : null;

    static bool IsBelow(string directory, string point) => point == "/" || directory == point || directory.StartsWith(point + "/", StringComparison.Ordinal);

    /// <summary>
    /// Parses a mountinfo line, such as <c>36 35 0:52 /root /point rw,noatime shared:1 - nfs4 server:/path rw,vers=4.2</c>.
    /// </summary>
    static ShareMount? Parse(string line)
    {
        var words = line.Split(' ');
        var dash = Array.IndexOf(words, "-");
        return dash < 6 || words.Length < dash + 4 ? null
            : new ShareMount(
                Unescape(words[4]), words[dash + 1], Unescape(words[dash + 2]), [.. words[5].Split(','), .. words[dash + 3].Split(',')]);
    }

    /// <summary>Decodes octal escapes, such as \040 for a space.</summary>
    static string Unescape(string word) => Octal().Replace(word, code => $"{(char)Convert.ToInt32(code.Groups[1].Value, 8)}");

    [GeneratedRegex(@"\\([0-7]{3})")]
    private static partial Regex Octal();

    [GeneratedRegex(@"^\s*nfsv4:.*,lease_time=([1-9][0-9]{0,5})\b")]
    private static partial Regex LeaseTime();
}
