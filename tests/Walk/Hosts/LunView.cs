using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Walk.Hosts;

/// <summary>One host's FUSE mount of the LUN files. Its locks are local to the host, and its I/O can fail or hang.</summary>
/// <remarks>The messages are those of linux/fuse.h, protocol 7.38. Inode 1 is the directory, and the LUNs follow.</remarks>
sealed class LunView
{
    /// <summary>The stamp of the blocks that <see cref="HasBadBlocks"/> makes unreadable. Ordinary writes stop short of it.</summary>
    public const ushort BadStamp = Vm.Stamps;

    const int Lookup = 1, Forget = 2, GetAttributes = 3, SetAttributes = 4, Open = 14, Read = 15, Write = 16, StatFs = 17, Release = 18,
        Fsync = 20, Init = 26, Interrupt = 36, BatchForget = 42, Fallocate = 43;
    const int Enoent = 2, Eio = 5, Enosys = 38;
    const int RequestHeaderBytes = 40, WriteHeaderBytes = 40, ReplyHeaderBytes = 16, BufferBytes = MiB + 4096, FirstLun = 2;

    static readonly ushort[] badSector = [.. Enumerable.Repeat(BadStamp, 256)];

    readonly SafeFileHandle fuse = OpenShared("/dev/fuse");
    readonly SafeFileHandle[] luns = [.. Pool.Luns.Select(name => OpenShared($"luns/{name}"))];
    readonly List<byte[]> held = [];
    readonly byte[] reply = new byte[BufferBytes];
    PathState state;
    volatile int writes, badReads;

    public LunView(string mountPoint)
    {
        Directory.CreateDirectory(mountPoint);
        if (Libc.Mount("luns", mountPoint, "fuse", 0, $"fd={fuse.DangerousGetHandle()},rootmode=40000,user_id=0,group_id=0") != 0)
        {
            throw new IOException($"cannot mount FUSE on {mountPoint}: {Marshal.GetLastPInvokeErrorMessage()}");
        }
        Background.Start(Serve);
    }

    public enum PathState { Up, Failing, Hanging }

    public int Writes => writes;

    /// <summary>While set, reads of some blocks fail, and all other I/O works.</summary>
    public bool HasBadBlocks { get; set; }

    public int BadReads => badReads;

    public static SafeFileHandle OpenShared(string path) => File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);

    /// <summary>Hanging requests complete or fail according to the new state.</summary>
    public void Set(PathState next)
    {
        lock (held)
        {
            var waiting = held.ToList();
            held.Clear();
            state = next;
            waiting.ForEach(request => Handle(request));
        }
    }

    void Serve()
    {
        for (var request = new byte[BufferBytes]; ;)
        {
            if (Libc.Read(fuse, request, request.Length) is > 0 and var length)
            {
                lock (held)
                {
                    Handle(request.AsSpan(0, (int)length));
                }
            }
        }
    }

    void Handle(ReadOnlySpan<byte> request)
    {
        var (opcode, inode) = (BitConverter.ToInt32(request[4..]), BitConverter.ToInt32(request[16..]));
        var isIo = opcode is Read or Write or Fallocate;
        if (isIo && state == PathState.Hanging)
        {
            held.Add(request.ToArray());
        }
        else if (opcode is not (Forget or BatchForget or Interrupt))
        {
            var body = request[RequestHeaderBytes..];
            var result = !isIo ? Describe(opcode, inode, body) : state == PathState.Up ? Transfer(opcode, inode, body) : -Eio;
            var length = ReplyHeaderBytes + Math.Max(result, 0);
            MemoryMarshal.AsBytes<int>([length, Math.Min(result, 0)]).CopyTo(reply);
            request[8..16].CopyTo(reply.AsSpan(8));
            Libc.Write(fuse, reply, length);
        }
    }

    /// <returns>The length of the reply, or a negative errno.</returns>
    int Describe(int opcode, int inode, ReadOnlySpan<byte> body)
    {
        const int BigWrites = 1 << 5, MaxPages = 1 << 22, DirectIo = 1, ParallelWrites = 1 << 6;
        return opcode switch
        {
            Init => Reply([7, 38, 0, BigWrites | MaxPages, 64 | 48 << 16, MiB, 1, MiB / 4096, .. new int[8]]),
            Lookup => Array.IndexOf(Pool.Luns, Encoding.UTF8.GetString(body[..^1])) is >= 0 and var index
                ? Reply([FirstLun + index, .. new int[9], .. Attributes(FirstLun + index)]) : -Enoent,
            GetAttributes or SetAttributes => Reply([.. new int[4], .. Attributes(inode)]),
            Open => Reply([0, 0, DirectIo | ParallelWrites, 0]),
            StatFs => Reply([1 << 30, 0, 1 << 29, 0, 1 << 29, .. new int[5], 4096, 255, 4096, .. new int[7]]),
            Release or Fsync => 0,
            _ => -Enosys,
        };
    }

    /// <inheritdoc cref="Describe"/>
    int Transfer(int opcode, int inode, ReadOnlySpan<byte> body)
    {
        var (lun, offsetBytes) = (luns[inode - FirstLun], BitConverter.ToInt64(body[8..]));
        if (opcode == Read)
        {
            var length = RandomAccess.Read(lun, reply.AsSpan(ReplyHeaderBytes, BitConverter.ToInt32(body[16..])), offsetBytes);
            if (HasBadBlocks && MemoryMarshal.Cast<byte, ushort>(reply.AsSpan(ReplyHeaderBytes, length)).IndexOf(badSector) >= 0)
            {
                badReads++;
                return -Eio;
            }
            return length;
        }
        writes++;
        if (opcode == Write)
        {
            RandomAccess.Write(lun, body[WriteHeaderBytes..], offsetBytes);
            return Reply([body.Length - WriteHeaderBytes, 0]);
        }
        return Libc.Fallocate(lun, BitConverter.ToInt32(body[24..]), offsetBytes, BitConverter.ToInt64(body[16..])) == 0
            ? 0 : -Marshal.GetLastPInvokeError();
    }

    int[] Attributes(int inode)
    {
        const int DirectoryMode = 0x41ED, RegularMode = 0x8180;
        var (size, mode) = inode < FirstLun ? (0, DirectoryMode) : (RandomAccess.GetLength(luns[inode - FirstLun]), RegularMode);
        return [inode, 0, (int)size, (int)(size >> 32), (int)(size / 512), .. new int[10], mode, 1, 0, 0, 0, 4096, 0];
    }

    int Reply(ReadOnlySpan<int> words)
    {
        MemoryMarshal.AsBytes(words).CopyTo(reply.AsSpan(ReplyHeaderBytes));
        return words.Length * sizeof(int);
    }
}
