using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using static OvirtSpm.Storage.Files.Kernel.ShareErrors;

namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>The directory of a domain on this host: local, or mounted from a server.</summary>
/// <remarks>
/// An NFS client caches a directory for up to a minute, and so may miss another host's changes. Each listing and lookup first fetches the
/// directory's attributes from the server, which invalidates a stale cache.
/// </remarks>
/// <param name="path">The domain's directory, or its parent for creating or removing a domain.</param>
/// <param name="allowed">The file that lists the directories from which files may be adopted.</param>
internal sealed unsafe class LinuxShare(string path, string allowed = AllowedPaths.DefaultList) : IShare
{
    /// <summary>oVirt's file mode: read and write for owner and group.</summary>
    const UnixFileMode FileMode660 = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    const UnixFileMode FolderMode = FileMode660 | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherRead | UnixFileMode.OtherExecute;

    /// <summary>
    /// Removal is retried because an NFS client keeps a deleted file under another name while a local process has it open.
    /// </summary>
    const int RemovalTries = 100;

    readonly ShareThreads threads = new("share");
    readonly PendingReads reads = new(TimeProvider.System);

    /// <summary>The shared <see cref="OvirtLocalLock"/>, held from opening <c>ids</c> for writing until disposal.</summary>
    IDisposable? ovirtLock;

    bool? canPunchHoles;
    volatile bool areWritesStopped;

    public string Path { get; } = System.IO.Path.GetFullPath(path);

    public string? WhyNotShared => ShareMount.Of(Path).WhyNotShared();

    public bool CanPunchHoles => canPunchHoles ??= !ShareMount.Of(Path).IsNfs || HoleProbe.Succeeds(At(DomainFiles.Spm));

    public bool IsReading => reads.AreAdvancing;

    public Task<IReadOnlyList<ImageEntry>?> ListAsync(string folder, string? texts = null) => QueryAsync<IReadOnlyList<ImageEntry>?>(() =>
    {
        if (StatusOf(At(folder)) is not { } status || (status.Mode & Libc.S_IFMT) != Libc.S_IFDIR)
        {
            return null;
        }
        var entries = FolderListing.Read(At(folder), name => StatusOf($"{At(folder)}/{name}") is { } found ? Describe(name, found) : null);
        if (entries is null || texts is null)
        {
            return entries;
        }
        return [.. entries.Select(entry => Read($"{folder}/{entry.Name}", entry.Name, texts)).OfType<ImageEntry>()];
    });

    public Task<ImageEntry?> StatAsync(string path) => QueryAsync(() =>
    {
        // Refresh the parent first, because its cached entries may lack the file.
        _ = StatusOf(System.IO.Path.GetDirectoryName(At(path))!);
        return StatusOf(At(path)) is { } status ? Describe(System.IO.Path.GetFileName(path), status) : null;
    });

    public Task<byte[]?> ReadAsync(string path) => QueryAsync(() =>
    {
        if (StatusOf(At(path)) is { } status && (status.Mode & Libc.S_IFMT) != Libc.S_IFREG)
        {
            // A symbolic link may lead out of the domain, and opening a FIFO blocks.
            throw new IOException($"{At(path)} is not a regular file.");
        }
        return ReadRegularFile(path);
    });

    public Task WriteAsync(string path, ReadOnlyMemory<byte> bytes) => ChangeAsync(path, $"{At(path)} cannot be written", () =>
    {
        using var file = System.IO.File.OpenHandle(
            At(path), FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        RandomAccess.Write(file, bytes.Span, 0);
        RandomAccess.SetLength(file, bytes.Length);
        SetModeAndOwner(path, FileMode660);
        FileFlush.ToStorage(file, "the file");
        return true;
    });

    public Task CreateFileAsync(string path, long sizeBytes, bool isWhole = false) =>
        ChangeAsync(path, $"{At(path)} cannot be created", () =>
    {
        using var created = PrivateFile.CreateNew(At(path));
        var file = created.SafeFileHandle;
        RandomAccess.SetLength(file, sizeBytes);
        if (isWhole && sizeBytes > 0 && Libc.fallocate((int)file.DangerousGetHandle(), 0, 0, sizeBytes) != 0 && Marshal.GetLastPInvokeError() is var errno)
        {
            throw errno is Errno.ENOSPC or Errno.EDQUOT
                ? Refusal.NoSpace($"the file system of {Path} has less than {SizeText.Format(sizeBytes)} free. Delete volumes, "
                    + "or enlarge it.")
                : errno is Errno.EOPNOTSUPP
                    ? Refusal.Unsupported($"the file system of {Path} does not support preallocation. Omit --preallocate.")
                : new IOException($"cannot allocate space for {At(path)}: {Errno.Text(errno)}.");
        }
        SetModeAndOwner(path, FileMode660);
        FileFlush.ToStorage(file, "the file");
        return true;
    });

    public Task<bool> AllocateAsync(string path, IReadOnlyList<Region> ranges) => UnlessStoppedAsync(() =>
    {
        using var file = new SafeFileHandle(Libc.open(At(path), Libc.O_RDWR | Libc.O_NOFOLLOW | Libc.O_CLOEXEC, 0), ownsHandle: true);
        return ranges.All(range => Libc.fallocate((int)file.DangerousGetHandle(), 0, range.OffsetBytes, range.SizeBytes) == 0)
            || Marshal.GetLastPInvokeError() is Errno.EOPNOTSUPP;
    });

    public Task ResizeAsync(string path, long sizeBytes) => ChangeAsync(path, $"{At(path)} cannot be resized", () =>
    {
        using var file = System.IO.File.OpenHandle(At(path), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        RandomAccess.SetLength(file, sizeBytes);
        SetModeAndOwner(path, FileMode660);
        FileFlush.ToStorage(file, "the file");
        return true;
    });

    public Task SetWritableAsync(string path, bool isWritable) => WithFileAsync(path, (file, status) =>
    {
        var mode = status.Mode & 0b111_111_111;
        var wanted = isWritable ? mode | (mode & 0b100_100_000) >> 1 : mode & ~0b010_010_010;
        return wanted == mode || Libc.chmod(file, wanted) == 0;
    });

    public Task RestoreAccessAsync(string path) => WithFileAsync(path, (file, status) =>
    {
        var owner = StatusOf(Path) is { User: not 0 } folder ? folder : status;
        var (mode, wanted) = (status.Mode & 0b111_111_111, (int)FileMode660);
        return ((status.User, status.Group) == (owner.User, owner.Group)
            || Linux.Processes.Native.chown(file, owner.User, owner.Group) == 0)
            && ((mode & wanted) == wanted || Libc.chmod(file, mode | wanted) == 0) ? true : throw new IOException(
                $"the owner and mode of {At(path)} cannot be restored: {Errno.Text(Marshal.GetLastPInvokeError())}.");
    });

    /// <summary>Passes the path of a descriptor, so that replacing the file with a symbolic link cannot redirect the change.</summary>
    Task<bool> WithFileAsync(string path, Func<string, FileStatus, bool> change) => UnlessStoppedAsync(() =>
    {
        using var file = new SafeFileHandle(Libc.open(At(path), Libc.O_PATH | Libc.O_NOFOLLOW | Libc.O_CLOEXEC, 0), ownsHandle: true);
        FileStatus status;
        var descriptor = (int)file.DangerousGetHandle();
        return Libc.statx(descriptor, "", Libc.AT_EMPTY_PATH | Libc.AT_STATX_FORCE_SYNC, Libc.STATX_BASIC_STATS, &status) == 0
            && (status.Mode & Libc.S_IFMT) == Libc.S_IFREG && change($"/proc/self/fd/{descriptor}", status);
    });

    public Task<bool> CreateFolderAsync(string path) => ChangeAsync(path, $"{At(path)} cannot be created", () =>
    {
        // F1: never create missing parents, which could recreate the staging directory of a former epoch.
        if (Libc.mkdir(At(path), 0b111_111_101) != 0)
        {
            return Marshal.GetLastPInvokeError() is Errno.EEXIST ? false : throw Failed(Marshal.GetLastPInvokeError(),
                $"{At(path)} cannot be created");
        }
        SetModeAndOwner(path, FolderMode);
        Flush(System.IO.Path.GetDirectoryName(At(path))!);
        return true;
    });

    public Task<MoveOutcome> MoveAsync(string from, string to) => UnlessStoppedAsync(() =>
    {
        if (StatusOf(At(from)) is { } status && (status.Mode & Libc.S_IFMT) == Libc.S_IFDIR)
        {
            Flush(At(from)); // make the directory's entries durable before the rename
        }
        if (Libc.rename(At(from), At(to)) != 0)
        {
            return OutcomeOf(Marshal.GetLastPInvokeError(), $"{At(from)} cannot be moved to {At(to)}");
        }
        Flush(System.IO.Path.GetDirectoryName(At(to))!);
        Flush(System.IO.Path.GetDirectoryName(At(from))!);
        return MoveOutcome.Done;
    });

    public Task<MoveOutcome> LinkAsync(string from, string to) => UnlessStoppedAsync(() =>
        Libc.link(At(from), At(to)) == 0 ? MoveOutcome.Done : OutcomeOf(Marshal.GetLastPInvokeError(),
            $"{At(to)} cannot be created as a hard link to {At(from)}"));

    public Task AdoptAsync(string outside, string to) => UnlessStoppedAsync(() =>
    {
        var errno = new AllowedPaths(allowed).Link(outside, At(to));
        return errno switch
        {
            0 => true,
            Errno.EXDEV => throw Refusal.Conflict(
                $"cannot adopt {outside}: it is not on the same file system as {Path}. Use 'spm volume import' to copy it."),
            _ => throw Failed(errno, $"cannot adopt {outside}"),
        };
    });

    public Task OwnAsync(string path) => UnlessStoppedAsync(() =>
    {
        // Both calls fail where they do not apply: without an ACL, or for a node that is not root and so has to own the file already.
        _ = Libc.lremovexattr(At(path), "system.posix_acl_access");
        return StatusOf($"{Path}/.") is { } owner && Libc.lchown(At(path), owner.User, owner.Group) == 0;
    });

    public Task ForgetAsync(string outside, string taken) => ChangeAsync(outside,
        $"the volume was created, but the file's old name {outside} was not removed; remove it manually", () =>
    {
        if (StatusOf(outside) is { } old && StatusOf(At(taken)) is { } now && IsSameFile(old, now))
        {
            // Validate the path before deleting it: it may be another name for the volume's own path in the domain.
            new AllowedPaths(allowed).Require(outside);
            System.IO.File.Delete(outside);
            Flush(System.IO.Path.GetDirectoryName(outside)!);
        }
        return true;
    });

    public Task RemoveAsync(string path) => UnlessStoppedAsync(() =>
    {
        for (var tries = 0; ; tries++)
        {
            try
            {
                if (StatusOf(At(path)) is not { } status)
                {
                    return true;
                }
                if ((status.Mode & Libc.S_IFMT) == Libc.S_IFDIR)
                {
                    Directory.Delete(At(path), recursive: true);
                }
                else
                {
                    System.IO.File.Delete(At(path));
                }
                Flush(System.IO.Path.GetDirectoryName(At(path))!);
                return true;
            }
            catch (DirectoryNotFoundException)
            {
                return true;
            }
            catch (Exception busy) when (busy is IOException or UnauthorizedAccessException)
            {
                if (tries == RemovalTries || busy.HResult is Errno.EROFS)
                {
                    throw new IOException($"{At(path)} cannot be removed: {busy.Message}", busy);
                }
                // Another process may be adding a file, or may still have one open.
                Thread.Sleep(50);
            }
        }
    });

    public Task<ShareSpace> SpaceAsync() => threads.RunAsync(() =>
    {
        try
        {
            var drive = new DriveInfo(Path);
            return new ShareSpace(drive.TotalSize, drive.AvailableFreeSpace);
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"{Path}: the free space cannot be determined: {gone.Message}", gone);
        }
    });

    public IControlDevice OpenRecords(string path, bool readOnly, int sectorSize)
    {
        if (!readOnly && path == DomainFiles.Ids)
        {
            ovirtLock ??= OvirtLocalLock.Share(Path);
        }
        var device = ControlDevice.OpenDevice(At(path), readOnly, sectorSize);
        device.AreWritesStopped = () => areWritesStopped;
        return new ControlDevice(device);
    }

    public IOpenFile OpenFile(string path, bool readOnly, int sectorSize, long maxBytes, bool isSerial = false) =>
        VolumeFile.Open(At(path), readOnly, sectorSize, maxBytes, () => areWritesStopped, isSerial);

    public void StopWrites() => areWritesStopped = true;

    public void Dispose()
    {
        ovirtLock?.Dispose();
        threads.Dispose();
    }

    string At(string path) => path.Length == 0 ? Path : $"{Path}/{path}";

    Task<T> UnlessStoppedAsync<T>(Func<T> change) =>
        threads.RunAsync(() => areWritesStopped ? throw HaltAlarm.StoppedWrite(Path) : change());

    Task<T> QueryAsync<T>(Func<T> read) => reads.TrackAsync(threads.RunAsync(read));

    Task<T> ChangeAsync<T>(string path, string what, Func<T> change) => UnlessStoppedAsync(() =>
    {
        try
        {
            return change();
        }
        catch (Exception failed) when (failed is UnauthorizedAccessException or (IOException and not FileNotFoundException))
        {
            // .NET stores the errno in HResult.
            throw failed.HResult is Errno.ENOSPC or Errno.EDQUOT or Errno.EROFS or Errno.EACCES ? Failed(failed.HResult, what) : new IOException($"{what}: {failed.Message}", failed);
        }
    });

    ImageEntry? Read(string path, string name, string texts)
    {
        if (StatusOf(At(path)) is not { } status)
        {
            return null; // deleted since the directory was listed
        }
        var entry = Describe(name, status);
        if (entry.Kind != EntryKind.File || !name.EndsWith(texts, StringComparison.Ordinal))
        {
            return entry;
        }
        try
        {
            return ReadRegularFile(path) is { } text ? entry with { Text = text } : null;
        }
        catch (IOException)
        {
            // Return the entry without its text, so that one unreadable file disables one volume instead of the whole domain.
            return entry;
        }
    }

    byte[]? ReadRegularFile(string path)
    {
        try
        {
            using var file = ImageFile.OpenUnlocked(At(path));
            var bytes = new byte[Math.Min(RandomAccess.GetLength(file), IShare.LongestText)];
            var done = 0;
            while (done < bytes.Length && RandomAccess.Read(file, bytes.AsSpan(done), done) is > 0 and var count)
            {
                done += count;
            }
            return bytes[..done];
        }
        catch (Exception gone) when (gone is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (UnauthorizedAccessException refused)
        {
            throw new IOException(refused.Message, refused);
        }
    }

    /// <summary>Sets a file's mode and, when running as root, gives it to the owner of the domain's directory, as oVirt expects.</summary>
    void SetModeAndOwner(string path, UnixFileMode mode)
    {
        System.IO.File.SetUnixFileMode(At(path), mode);
        if (Libc.geteuid() == 0 && StatusOf(Path) is { } owner && (owner.User, owner.Group) != (0u, 0u))
        {
            _ = Libc.lchown(At(path), owner.User, owner.Group);
        }
    }

    static bool IsSameFile(FileStatus one, FileStatus other) =>
        (one.FileSystemMajor, one.FileSystemMinor, one.Inode) == (other.FileSystemMajor, other.FileSystemMinor, other.Inode);

    static FileStatus? StatusOf(string path)
    {
        FileStatus status;
        if (Libc.statx(Libc.AT_FDCWD, path, Libc.AT_SYMLINK_NOFOLLOW | Libc.AT_STATX_FORCE_SYNC, Libc.STATX_BASIC_STATS, &status) == 0)
        {
            return status;
        }
        var errno = Marshal.GetLastPInvokeError();
        return errno is Errno.ENOENT or Errno.ENOTDIR or Errno.ESTALE ? null : throw new IOException(
            $"{path} cannot be examined: {Errno.Text(errno)}.", errno);
    }

    static ImageEntry Describe(string name, FileStatus status) => new(
        name, (status.Mode & Libc.S_IFMT) switch { Libc.S_IFREG => EntryKind.File, Libc.S_IFDIR => EntryKind.Folder, _ => EntryKind.Other },
        (long)status.Size, (long)status.Blocks * 512, status.Inode);

    /// <summary>Makes the changes to a directory's entries durable.</summary>
    static void Flush(string folder)
    {
        var descriptor = Libc.open(folder, Libc.O_RDONLY | Libc.O_CLOEXEC, 0);
        if (descriptor < 0)
        {
            return; // removed meanwhile
        }
        var failed = Libc.fsync(descriptor) != 0 ? Marshal.GetLastPInvokeError() : 0;
        _ = Libc.close(descriptor);
        if (failed is not (0 or Errno.EINVAL or Errno.ESTALE))
        {
            throw new IOException($"{folder} cannot be synced to disk: {Errno.Text(failed)}.", failed);
        }
    }
}
