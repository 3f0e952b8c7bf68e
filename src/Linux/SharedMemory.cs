using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.VolumeOps.Copies;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux;

/// <summary>A memfd that a command creates, and that the node opens through <c>/proc</c>. Both use it for direct I/O.</summary>
/// <remarks>
/// The node can open any process's descriptors. It therefore accepts only a memfd whose name contains the client's secret, which other
/// users cannot read. The seal keeps the client from truncating the memory, which would end the node with SIGBUS.
/// </remarks>
sealed unsafe partial class SharedMemory : ISharedMemory
{
    const int Bytes = CopyPipeline.LargeBufferBytes, SecretDigits = 32;

    /// <summary>For less data, the kernel takes longer to clear the large buffers than their fewer requests save.</summary>
    const long LargeCopyBytes = 512 << 20;

    const uint MFD_CLOEXEC = 1, MFD_ALLOW_SEALING = 2;
    const int F_ADD_SEALS = 1033, F_GET_SEALS = 1034, F_SEAL_SHRINK = 2;
    const int PROT_NONE = 0, PROT_READ_WRITE = 3, MAP_SHARED = 1, MAP_PRIVATE = 2, MAP_FIXED = 0x10, MAP_ANONYMOUS = 0x20;
    const int MADV_COLLAPSE = 25;
    const long TMPFS_MAGIC = 0x01021994;

    readonly SafeFileHandle file;
    readonly AlignedBuffer buffer;

    SharedMemory(SafeFileHandle file, byte* start, ChannelRequest address)
    {
        (this.file, Address) = (file, address);
        buffer = AlignedBuffer.OfMapping(start, Bytes);
    }

    public Memory<byte> Memory => buffer.Memory;

    public ChannelRequest Address { get; }

    public bool IsInUse => HasSecret(PathOf(Address), Address.Secret);

    /// <returns>Null if the kernel does not allow it.</returns>
    public static ISharedMemory? TryCreate()
    {
        var secret = RandomNumberGenerator.GetHexString(SecretDigits);
        var descriptor = memfd_create($"spm-{secret}", MFD_CLOEXEC | MFD_ALLOW_SEALING);
        if (descriptor < 0)
        {
            return null;
        }
        // A failure of either call shows in the checks before the memory is mapped.
        _ = Libc.ftruncate(descriptor, Bytes);
        _ = Libc.fcntl(descriptor, F_ADD_SEALS, F_SEAL_SHRINK);
        return TryMap(descriptor, new ChannelRequest(Environment.ProcessId, descriptor, secret));
    }

    /// <returns>Null unless the address names such a memory of a process that this one can see.</returns>
    public static ISharedMemory? TryOpen(ChannelRequest address)
    {
        // O_PATH opens nothing yet, and keeps the descriptor from being replaced between the check and the use.
        var found = address.Secret is { Length: SecretDigits } ? Libc.open(PathOf(address), Libc.O_PATH | Libc.O_CLOEXEC, 0) : -1;
        if (found < 0)
        {
            return null;
        }
        using var pinned = new SafeFileHandle(found, ownsHandle: true);
        var path = $"/proc/self/fd/{found}";
        if (!HasSecret(path, address.Secret))
        {
            return null;
        }
        var descriptor = Libc.open(path, Libc.O_RDWR | Libc.O_CLOEXEC, 0);
        return descriptor < 0 ? null : TryMap(descriptor, address);
    }

    /// <remarks>This must precede the first use, because it overwrites a few bytes.</remarks>
    public Memory<byte> BuffersFor(long dataBytes)
    {
        var lengthBytes = dataBytes < LargeCopyBytes ? CopyPipeline.BufferBytes : Bytes;
        AskForHugePages(lengthBytes);
        return Memory[..lengthBytes];
    }

    public void Dispose()
    {
        ((IDisposable)buffer).Dispose();
        file.Dispose();
    }

    /// <summary>Takes ownership of the descriptor.</summary>
    static SharedMemory? TryMap(int descriptor, ChannelRequest address)
    {
        var file = new SafeFileHandle(descriptor, ownsHandle: true);
        var isSealed = Libc.fcntl(descriptor, F_GET_SEALS, 0) is >= 0 and var seals && (seals & F_SEAL_SHRINK) != 0;
        // A memfd of hugetlbfs can raise SIGBUS even if it is sealed.
        var isSafe = isSealed && FileSystemType.Of(descriptor) == TMPFS_MAGIC && RandomAccess.GetLength(file) == Bytes;
        var start = isSafe ? MapAligned(descriptor) : -1;
        if (start == -1)
        {
            file.Dispose();
            return null;
        }
        return new SharedMemory(file, (byte*)start, address);
    }

    /// <summary>Maps the memory at a multiple of a huge page's size, without which the kernel uses small pages.</summary>
    /// <returns>The address, or -1.</returns>
    static nint MapAligned(int descriptor)
    {
        const int Slack = AlignedBuffer.HugePageBytes;
        var reserved = Libc.mmap(null, Bytes + Slack, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (reserved == -1)
        {
            return -1;
        }
        var before = Slack - reserved % Slack;
        var start = Libc.mmap((byte*)reserved + before, Bytes, PROT_READ_WRITE, MAP_SHARED | MAP_FIXED, descriptor, 0);
        if (start == -1)
        {
            _ = Libc.munmap((byte*)reserved, Bytes + Slack);
            return -1;
        }
        _ = Libc.munmap((byte*)reserved, (nuint)before);
        _ = Libc.munmap((byte*)start + Bytes, (nuint)(Slack - before));
        return start;
    }

    /// <summary>With small pages, direct I/O pins each of them, and a request of 1 MiB has more segments than many devices take.</summary>
    void AskForHugePages(int lengthBytes)
    {
        // The kernel leaves out a range that has no page yet.
        var bytes = buffer.GetSpan();
        for (var at = 0; at < lengthBytes; at += AlignedBuffer.HugePageBytes)
        {
            bytes[at] = 0;
        }
        // Only a hint: it needs Linux 6.1 and free huge pages. MADV_HUGEPAGE is by default ignored for shared memory.
        _ = Libc.madvise((void*)buffer.Address, (nuint)lengthBytes, MADV_COLLAPSE);
    }

    static string PathOf(ChannelRequest address) => $"/proc/{address.Process}/fd/{address.Descriptor}";

    static bool HasSecret(string link, string secret)
    {
        try
        {
            return new FileInfo(link).LinkTarget == $"/memfd:spm-{secret} (deleted)";
        }
        catch (Exception hidden) when (hidden is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int memfd_create(string name, uint flags);
}
