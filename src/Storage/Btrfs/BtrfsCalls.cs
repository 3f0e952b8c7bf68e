using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>The btrfs ioctls for subvolumes, snapshots and quotas.</summary>
/// <remarks>
/// Source: linux/btrfs.h, linux/fs.h, linux/fiemap.h. Offsets in bytes:
/// <code>
/// btrfs_ioctl_vol_args_v2       4096: 0 s64 file   56 char[4040] name
/// btrfs_ioctl_vol_args          4096: 0 s64 file    8 char[4088] name
/// btrfs_ioctl_ino_lookup_args   4096: 0 u64 tree   8 u64 inode
/// btrfs_ioctl_qgroup_limit_args   48: 0 u64 group   8 u64 flags (1: referenced)   16 u64 most referenced
/// btrfs_ioctl_space_args          16: 0 u64 slots   8 u64 found; then for each 24: u64 flags, total, used
/// </code>
/// Every call returns when the kernel has done it; a snapshot is in a committed transaction then.
/// </remarks>
static unsafe class BtrfsCalls
{
    const nuint
        SnapshotDestroy = 0x5000940F, SnapshotCreate = 0x50009417, SubvolumeCreate = 0x50009418, GetFlags = 0x80089419, SetFlags = 0x4008941A, SpaceInfo = 0xC0109414,
        QuotaControl = 0xC0109428, QgroupLimit = 0x8030942B, InodeLookup = 0xD0009412, GetAttributes = 0x80086601, SetAttributes = 0x40086602;

    const int ArgumentBytes = 4096, NameAt = 56, OldNameAt = 8;
    const ulong ReadOnlyFlag = 2, EnableQuota = 1, LimitReferenced = 1;
    const uint NoCopyOnWrite = 0x0080_0000;

    /// <summary>The inode number of every subvolume's root directory.</summary>
    const ulong SubvolumeInode = 256;

    public static void Create(string path) => CreateNamed(SubvolumeCreate, path, 0, $"{path} cannot be created");

    public static void Snapshot(string from, string to)
    {
        using var source = new Folder(from);
        CreateNamed(SnapshotCreate, to, source.Descriptor, $"{from} cannot be snapshotted");
    }

    /// <returns>False if the path is not a subvolume, contains other subvolumes, or has reached its quota.</returns>
    public static bool TryDestroy(string path)
    {
        using var parent = new Folder(Path.GetDirectoryName(path)!);
        var arguments = stackalloc byte[ArgumentBytes];
        Fill(arguments, path, OldNameAt);
        return Libc.ioctl(parent.Descriptor, SnapshotDestroy, arguments) == 0 || Marshal.GetLastPInvokeError() switch
        {
            Errno.ENOENT => true,
            Errno.EINVAL or Errno.ENOTEMPTY or Errno.ENOTDIR or Errno.EDQUOT => false,
            var errno => throw Failed(errno, $"{path} cannot be removed"),
        };
    }

    public static bool IsSubvolume(string path)
    {
        FileStatus status;
        return Libc.statx(Libc.AT_FDCWD, path, Libc.AT_SYMLINK_NOFOLLOW, Libc.STATX_BASIC_STATS, &status) == 0
            && (status.Mode & Libc.S_IFMT) == Libc.S_IFDIR && status.Inode == SubvolumeInode;
    }

    public static bool IsReadOnly(string path)
    {
        using var folder = new Folder(path);
        ulong flags;
        return Libc.ioctl(folder.Descriptor, GetFlags, &flags) == 0 ? (flags & ReadOnlyFlag) != 0
            : throw Failed(Marshal.GetLastPInvokeError(), $"{path} cannot be examined");
    }

    public static void SetReadOnly(string path, bool readOnly)
    {
        using var folder = new Folder(path);
        ulong flags;
        if (Libc.ioctl(folder.Descriptor, GetFlags, &flags) == 0)
        {
            flags = readOnly ? flags | ReadOnlyFlag : flags & ~ReadOnlyFlag;
            if (Libc.ioctl(folder.Descriptor, SetFlags, &flags) == 0)
            {
                return;
            }
        }
        throw Failed(Marshal.GetLastPInvokeError(), $"{path} cannot be made {(readOnly ? "read-only" : "writable")}");
    }

    /// <summary>
    /// Disables copy-on-write for files later created in this directory. A file that already has data cannot change this attribute.
    /// </summary>
    public static void WriteInPlace(string folder)
    {
        using var open = new Folder(folder);
        uint flags;
        if (Libc.ioctl(open.Descriptor, GetAttributes, &flags) == 0)
        {
            flags |= NoCopyOnWrite;
            if (Libc.ioctl(open.Descriptor, SetAttributes, &flags) == 0)
            {
                return;
            }
        }
        throw Failed(Marshal.GetLastPInvokeError(), $"copy-on-write cannot be disabled for {folder}");
    }

    public static bool IsWrittenInPlace(string path)
    {
        using var open = new Folder(path);
        uint flags;
        return Libc.ioctl(open.Descriptor, GetAttributes, &flags) == 0 && (flags & NoCopyOnWrite) != 0;
    }

    /// <summary>Limits the bytes that a subvolume may reference, including shared blocks. Enables quotas if necessary.</summary>
    public static void Limit(string path, long bytes)
    {
        using var folder = new Folder(path);
        var quota = stackalloc ulong[2] { EnableQuota, 0 };
        if (Libc.ioctl(folder.Descriptor, QuotaControl, quota) != 0 && Marshal.GetLastPInvokeError() is var errno and not Errno.EEXIST)
        {
            throw Failed(errno, $"cannot set a limit on {path}, because quotas cannot be enabled on its file system");
        }
        if (!TryLimit(folder, path, (ulong)bytes))
        {
            throw Failed(Marshal.GetLastPInvokeError(), $"cannot set a limit on {path}");
        }
    }

    /// <summary>Removes the quota limit, because a subvolume at its limit cannot be deleted.</summary>
    public static void Unlimit(string path)
    {
        using var folder = new Folder(path);
        // This fails if quotas are disabled, in which case there is no limit.
        _ = TryLimit(folder, path, ulong.MaxValue);
    }

    static bool TryLimit(Folder folder, string path, ulong bytes)
    {
        var limit = stackalloc ulong[6] { TreeOf(folder, path), LimitReferenced, bytes, 0, 0, 0 };
        return Libc.ioctl(folder.Descriptor, QgroupLimit, limit) == 0;
    }

    /// <summary>The allocated and used bytes of each block group type, not counting redundant copies.</summary>
    public static IReadOnlyList<SpaceUse> Spaces(string path)
    {
        const int slots = 32;
        using var folder = new Folder(path);
        var arguments = stackalloc ulong[2 + (3 * slots)];
        new Span<ulong>(arguments, 2 + (3 * slots)).Clear();
        arguments[0] = slots;
        if (Libc.ioctl(folder.Descriptor, SpaceInfo, arguments) != 0)
        {
            throw Failed(Marshal.GetLastPInvokeError(), $"{path}: its space usage cannot be read");
        }
        var found = new List<SpaceUse>();
        for (var i = 0UL; i < Math.Min(arguments[1], slots); i++)
        {
            var entry = arguments + 2 + (3 * i);
            found.Add(new SpaceUse(entry[0], (long)entry[1], (long)entry[2]));
        }
        return found;
    }

    static ulong TreeOf(Folder folder, string path)
    {
        var arguments = stackalloc ulong[ArgumentBytes / sizeof(ulong)];
        new Span<ulong>(arguments, ArgumentBytes / sizeof(ulong)).Clear();
        arguments[1] = SubvolumeInode;
        return Libc.ioctl(folder.Descriptor, InodeLookup, arguments) == 0 ? arguments[0] : throw Failed(Marshal.GetLastPInvokeError(),
            $"{path} is not a subvolume");
    }

    static void CreateNamed(nuint request, string path, int source, string what)
    {
        using var parent = new Folder(Path.GetDirectoryName(path)!);
        var arguments = stackalloc byte[ArgumentBytes];
        Fill(arguments, path, NameAt);
        BinaryPrimitives.WriteInt64LittleEndian(new Span<byte>(arguments, 8), source);
        if (Libc.ioctl(parent.Descriptor, request, arguments) != 0)
        {
            throw Failed(Marshal.GetLastPInvokeError(), what);
        }
    }

    static void Fill(byte* arguments, string path, int nameAt)
    {
        var all = new Span<byte>(arguments, ArgumentBytes);
        all.Clear();
        Encoding.UTF8.GetBytes(Path.GetFileName(path), all[nameAt..^1]);
    }

    static Exception Failed(int errno, string what) => errno switch
    {
        Errno.ENOSPC or Errno.EDQUOT => Refusal.NoSpace($"{what}: {Errno.Text(errno)}. Delete volumes, or enlarge the file system."),
        Errno.EPERM or Errno.EACCES or Errno.EROFS => Refusal.Unavailable(
            $"{what}: {Errno.Text(errno)}. Run this as root, on a file system that is mounted read-write."),
        Errno.ENOTTY => Refusal.Unsupported($"{what}: it is not on btrfs."),
        _ => new IOException($"{what}: {Errno.Text(errno)}.", errno),
    };

    /// <param name="Flags">The block group type (1 data, 2 system, 4 metadata); higher bits give the RAID profile.</param>
    public readonly record struct SpaceUse(ulong Flags, long TotalBytes, long UsedBytes)
    {
        /// <summary>DUP, RAID1 or RAID10.</summary>
        const ulong Twice = 0x20 | 0x10 | 0x40;

        public bool IsMetadata => (Flags & 4) != 0;

        /// <summary>The global reserve: metadata space that only btrfs itself may use.</summary>
        public bool IsReserve => Flags == 1UL << 49;

        public long RawBytes => IsReserve ? 0 : (Flags & Twice) != 0 ? 2 * TotalBytes : TotalBytes;
    }

    readonly struct Folder : IDisposable
    {
        public Folder(string path)
        {
            Descriptor = Libc.open(path, Libc.O_RDONLY | Libc.O_CLOEXEC, 0);
            if (Descriptor < 0)
            {
                throw Failed(Marshal.GetLastPInvokeError(), $"{path} cannot be opened");
            }
        }

        public int Descriptor { get; }

        public void Dispose() => _ = Libc.close(Descriptor);
    }
}
