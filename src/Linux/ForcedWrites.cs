using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Durable writes that wait for their own bytes only (FUA), for one thread of a lane.</summary>
/// <remarks>
/// After a blocking write with RWF_DSYNC to a block device, Linux flushes the device's whole cache, with all that guests have
/// put there. After an asynchronous one it does not. This is the kernel's older interface, not io_uring: hosts do not forbid it, and a
/// killed process stays until its write has returned, as with a blocking call. RingAbiTests compares the numbers with a C compiler's.
/// </remarks>
sealed unsafe class ForcedWrites : IDisposable
{
    public const short IOCB_CMD_PWRITE = 1;

    static readonly bool isArm = RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    public static readonly int SYS_io_setup = isArm ? 0 : 206, SYS_io_destroy = isArm ? 1 : 207, SYS_io_submit = isArm ? 2 : 209, SYS_io_getevents = isArm ? 4 : 208;

    nint context;

    /// <returns>0 when it is durable, or the errno of the device. Null: nothing is under way, and it has to be written by a blocking call.</returns>
    public int? Write(int descriptor, DeviceRequest request)
    {
        var made = context;
        if (made == 0 && Libc.syscall(SYS_io_setup, 1, (nint)(&made), 0, 0, 0, 0) != 0)
        {
            return null;
        }
        context = made;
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
                // R8: this waits for the write.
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
