using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Rings;

/// <summary>Numbers and structures of io_uring, the same on x86-64 and arm64. RingAbiTests compares them with a C compiler's.</summary>
static class RingAbi
{
    public const int SYS_io_uring_setup = 425, SYS_io_uring_enter = 426;
    public const byte IORING_OP_FSYNC = 3, IORING_OP_POLL_ADD = 6, IORING_OP_ASYNC_CANCEL = 14, IORING_OP_READ = 22, IORING_OP_WRITE = 23, IORING_OP_RECV = 27;
    public const uint IORING_SETUP_SINGLE_ISSUER = 1 << 12, IORING_SETUP_DEFER_TASKRUN = 1 << 13;
    public const uint IORING_FEAT_NATIVE_WORKERS = 1 << 9, IORING_FEAT_NO_IOWAIT = 1 << 17;
    public const uint IORING_ENTER_GETEVENTS = 1, IORING_ENTER_NO_IOWAIT = 1 << 7;
    public const ushort IORING_RECVSEND_POLL_FIRST = 1;
    public const int IORING_FSYNC_DATASYNC = 1;
    public const long IORING_OFF_SQ_RING = 0, IORING_OFF_SQES = 0x10000000;
    public const int PROT_READ = 1, PROT_WRITE = 2, MAP_SHARED = 1;
    public const int POLLIN = 1, POLLOUT = 4;
    public const int EFD_NONBLOCK = 0x800, EFD_CLOEXEC = 0x80000;
    public const int MSG_NOSIGNAL = 0x4000, SHUT_RDWR = 2, F_DUPFD_CLOEXEC = 1030;

    /// <summary><c>struct io_uring_params</c>. Fields ending in At are offsets into the shared mapping.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 120)]
    public struct Parameters
    {
        [FieldOffset(0)] public uint Submissions;
        [FieldOffset(4)] public uint Completions;
        [FieldOffset(8)] public uint Flags;
        [FieldOffset(20)] public uint Features;
        [FieldOffset(40)] public uint SubmissionHeadAt;
        [FieldOffset(44)] public uint SubmissionTailAt;
        [FieldOffset(64)] public uint SubmissionOrderAt;
        [FieldOffset(80)] public uint CompletionHeadAt;
        [FieldOffset(84)] public uint CompletionTailAt;
        [FieldOffset(100)] public uint CompletionsAt;
    }

    /// <summary><c>struct io_uring_sqe</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 64)]
    public struct Submission
    {
        [FieldOffset(0)] public byte Code;
        [FieldOffset(2)] public ushort Hints;
        [FieldOffset(4)] public int Descriptor;
        [FieldOffset(8)] public long OffsetBytes;
        [FieldOffset(16)] public long Address;
        [FieldOffset(24)] public int LengthBytes;
        [FieldOffset(28)] public int Flags;
        [FieldOffset(32)] public long Ticket;
    }

    /// <summary><c>struct io_uring_cqe</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 16)]
    public struct Completion
    {
        [FieldOffset(0)] public long Ticket;
        [FieldOffset(8)] public int Result;
    }

    /// <summary><c>struct pollfd</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 8)]
    public struct Polled
    {
        [FieldOffset(0)] public int Descriptor;
        [FieldOffset(4)] public short Events;
    }
}
