using System.Runtime.InteropServices;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>File and directory operations. All except <see cref="Preallocate"/> are durable when they return.</summary>
static class DiskSteps
{
    public static void Move(string from, string to)
    {
        if (Libc.rename(from, to) != 0)
        {
            throw new IOException($"{from} cannot be moved to {to}: {Errno.Text(Marshal.GetLastPInvokeError())}.");
        }
        Flush(Path.GetDirectoryName(to)!);
    }

    public static void Exchange(string one, string other)
    {
        if (Libc.renameat2(Libc.AT_FDCWD, one, Libc.AT_FDCWD, other, Libc.RENAME_EXCHANGE) != 0)
        {
            throw new IOException($"{one} cannot be exchanged with {other}: {Errno.Text(Marshal.GetLastPInvokeError())}.");
        }
        Flush(Path.GetDirectoryName(other)!);
    }

    public static void Flush(string folder)
    {
        var descriptor = Libc.open(folder, Libc.O_RDONLY | Libc.O_CLOEXEC, 0);
        var failed = descriptor < 0 || Libc.fsync(descriptor) != 0 ? Marshal.GetLastPInvokeError() : 0;
        _ = descriptor < 0 ? 0 : Libc.close(descriptor);
        if (failed != 0)
        {
            throw new IOException($"{folder} cannot be synced to disk: {Errno.Text(failed)}.");
        }
    }

    public static void SetLength(string disk, long sizeBytes)
    {
        using var file = File.OpenHandle(disk, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        RandomAccess.SetLength(file, sizeBytes);
        FileFlush.ToStorage(file, disk);
    }

    public static void Preallocate(int descriptor, long sizeBytes, IProgress<double> progress, CancellationToken stop)
    {
        const long step = 256L << 20;
        for (var at = 0L; at < sizeBytes; at += step)
        {
            stop.ThrowIfCancellationRequested();
            if (Libc.fallocate(descriptor, 0, at, Math.Min(step, sizeBytes - at)) != 0)
            {
                var errno = Marshal.GetLastPInvokeError();
                throw errno is Errno.ENOSPC or Errno.EDQUOT
                    ? Refusal.NoSpace($"cannot allocate {SizeText.Format(sizeBytes)} for the disk: {Errno.Text(errno)}. Delete volumes, "
                        + "or enlarge the file system.")
                    : new IOException($"cannot allocate space for the disk: {Errno.Text(errno)}.");
            }
            progress.Report(Math.Min(1, (double)(at + step) / sizeBytes));
        }
    }
}
