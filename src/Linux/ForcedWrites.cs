using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Durable writes (FUA) that do not flush the rest of the device's cache. Each lane thread has its own instance.</summary>
/// <remarks>
/// After a blocking RWF_DSYNC write to a block device, Linux flushes the whole device cache, including guest data; after an asynchronous
/// one it does not. This uses Linux AIO rather than io_uring: hosts do not disable it, and a killed process does not exit until its write
/// completes. RingAbiTests checks the constants against the C headers.
/// </remarks>
sealed unsafe class ForcedWrites : IDisposable
{
    public const short IOCB_CMD_PWRITE = 1;

    static readonly bool isArm = RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    public static readonly int SYS_io_setup = isArm ? 0 : 206, SYS_io_destroy = isArm ? 1 : 207, SYS_io_submit = isArm ? 2 : 209, SYS_io_getevents = isArm ? 4 : 208;

    nint context;

    /// <returns>
    /// 0 once the write is durable, or an errno. Null if the caller must use a blocking write instead; nothing is in flight then.
    /// </returns>
    public int? Write(int descriptor, DeviceRequest request)
    {
        var created = context;
        if (created == 0 && Libc.syscall(SYS_io_setup, 1, (nint)(&created), 0, 0, 0, 0) != 0)
        {
            return null;
        }
        context = created;
        var call = new Call
        {
            Code = IOCB_CMD_PWRITE, Flags = Libc.RWF_DSYNC, Descriptor = descriptor, Address = request.Address, LengthBytes = request.LengthBytes, OffsetBytes = request.OffsetBytes,
        };
        var calls = &call;
        if (Libc.syscall(SYS_io_submit, context, 1, (nint)(&calls), 0, 0, 0) != 1)
        {
            return null;
        }
        Event returned;
        while (Libc.syscall(SYS_io_getevents, context, 1, 1, (nint)(&returned), 0, 0) is var count and not 1)
        {
            if (count < 0 && Marshal.GetLastPInvokeError() is var errno and not Errno.EINTR)
            {
                // R8: io_destroy waits for the write to complete.
                Dispose();
                return errno;
            }
        }
        return returned.Result == request.LengthBytes ? 0 : returned.Result < 0 ? (int)-returned.Result : null;
    }

    public void Dispose()
    {
        if (context != 0)
        {
            Libc.syscall(SYS_io_destroy, context, 0, 0, 0, 0, 0);
            context = 0;
        }
    }

    /// <summary><c>struct iocb</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 64)]
    public struct Call
    {
        [FieldOffset(12)] public int Flags;
        [FieldOffset(16)] public short Code;
        [FieldOffset(20)] public int Descriptor;
        [FieldOffset(24)] public long Address;
        [FieldOffset(32)] public long LengthBytes;
        [FieldOffset(40)] public long OffsetBytes;
    }

    /// <summary><c>struct io_event</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 32)]
    public struct Event
    {
        [FieldOffset(16)] public long Result;
    }
}
