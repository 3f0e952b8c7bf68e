using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.Linux;

namespace OvirtSpm.Tools.Bench;

/// <summary>Serves LUN files through FUSE, with the latency of a SAN. Flushes are free, as with an array's protected cache.</summary>
/// <remarks>The messages are those of linux/fuse.h, protocol 7.38. Inode 1 is the directory, and the LUNs follow.</remarks>
sealed class FuseLuns : IDisposable
{
    const int Lookup = 1, Forget = 2, GetAttributes = 3, SetAttributes = 4, Open = 14, StatFs = 17, Release = 18, Fsync = 20, Init = 26,
        Interrupt = 36, BatchForget = 42;
    const int Enoent = 2, Enodev = 19, Enosys = 38;
    const int PageBytes = 4096, PieceBytes = 1 << 20, FirstLun = 2;

    readonly SafeFileHandle fuse = OpenShared("/dev/fuse");
    readonly string mountPoint;
    readonly string[] names;
    readonly SafeFileHandle[] luns;
    readonly Action<LunRequest> serve;
    readonly bool isAsync;
    readonly DelayLine delayed;

    /// <summary>For each thread whose last piece had the largest size: where the next piece of the same request would begin.</summary>
    readonly Dictionary<int, long> continuations = [];

    /// <param name="serve">Completes or fails a request whose latency has passed. It is called on two threads.</param>
    /// <param name="isAsync">The kernel submits asynchronous requests concurrently, as it does for a block device.</param>
    public FuseLuns(string mountPoint, string[] files, Action<LunRequest> serve, bool isAsync)
    {
        (this.mountPoint, this.serve, this.isAsync) = (mountPoint, serve, isAsync);
        names = Array.ConvertAll(files, file => Path.GetFileName(file));
        luns = Array.ConvertAll(files, OpenShared);
        Directory.CreateDirectory(mountPoint);
        Mounts.AddFuse(mountPoint, fuse);
        delayed = new DelayLine(serve);
        new Thread(Receive) { IsBackground = true }.Start();
    }

    /// <summary>Of each read, write and discard, whatever its size. Concurrent requests wait concurrently.</summary>
    public TimeSpan Latency { get; set; }

    public static SafeFileHandle OpenShared(string path) => File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);

    public void Dispose() => Mounts.Remove(mountPoint);

    unsafe void Receive()
    {
        var buffer = new byte[PieceBytes + PageBytes];
        fixed (byte* start = buffer)
        {
            while (true)
            {
                var length = (int)Libc.read((int)fuse.DangerousGetHandle(), start, (nuint)buffer.Length);
                if (length > 0)
                {
                    Handle(buffer.AsSpan(0, length));
                }
                else if (Marshal.GetLastPInvokeError() == Enodev)
                {
                    delayed.Dispose();
                    return;
                }
            }
        }
    }

    void Handle(ReadOnlySpan<byte> message)
    {
        var (opcode, inode) = (BitConverter.ToInt32(message[4..]), BitConverter.ToInt32(message[16..]));
        var reply = new FuseReply(fuse, BitConverter.ToInt64(message[8..]));
        if (LunRequest.IsTransfer(opcode))
        {
            Delay(new LunRequest(luns[inode - FirstLun], message, reply));
        }
        else if (opcode is not (Forget or BatchForget or Interrupt))
        {
            Describe(opcode, inode, message[LunRequest.HeaderBytes..], reply);
        }
    }

    /// <summary>The kernel splits a large request into pieces, of which only the first waits.</summary>
    void Delay(LunRequest request)
    {
        request.IsContinuation = continuations.Remove(request.Thread, out var next) && next == request.OffsetBytes;
        if (request.DataBytes > PieceBytes - PageBytes)
        {
            continuations[request.Thread] = request.OffsetBytes + request.DataBytes;
        }
        if (request.IsContinuation || Latency == TimeSpan.Zero)
        {
            serve(request);
            return;
        }
        delayed.Add(request, Latency);
    }

    void Describe(int opcode, int inode, ReadOnlySpan<byte> body, FuseReply reply)
    {
        const int BigWrites = 1 << 5, AsyncDirectIo = 1 << 15, MaxPages = 1 << 22, DirectIo = 1, ParallelWrites = 1 << 6;
        switch (opcode)
        {
            case Init:
                var features = BigWrites | MaxPages | (isAsync ? AsyncDirectIo : 0);
                reply.Send([7, 38, 0, features, 64 | 48 << 16, PieceBytes, 1, PieceBytes / PageBytes, .. new int[8]]);
                break;
            case Lookup when Array.IndexOf(names, Encoding.UTF8.GetString(body[..^1])) is >= 0 and var index:
                reply.Send([FirstLun + index, .. new int[9], .. Attributes(FirstLun + index)]);
                break;
            case Lookup:
                reply.Fail(Enoent);
                break;
            case GetAttributes or SetAttributes:
                reply.Send([.. new int[4], .. Attributes(inode)]);
                break;
            case Open:
                reply.Send([0, 0, DirectIo | ParallelWrites, 0]);
                break;
            case StatFs:
                reply.Send([1 << 30, 0, 1 << 29, 0, 1 << 29, .. new int[5], PageBytes, 255, PageBytes, .. new int[7]]);
                break;
            case Release or Fsync:
                reply.Send([]);
                break;
            default:
                reply.Fail(Enosys);
                break;
        }
    }

    int[] Attributes(int inode)
    {
        const int DirectoryMode = 0x41ED, RegularMode = 0x8180;
        var (size, mode) = inode < FirstLun ? (0, DirectoryMode) : (RandomAccess.GetLength(luns[inode - FirstLun]), RegularMode);
        return [inode, 0, (int)size, (int)(size >> 32), (int)(size / 512), .. new int[10], mode, 1, 0, 0, 0, PageBytes, 0];
    }
}
