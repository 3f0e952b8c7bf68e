using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>The blocking calls behind a <see cref="DeviceRequest"/>.</summary>
internal static unsafe class DeviceCalls
{
    const int ZeroStepBytes = 1 << 20;
    const int EndOfDevice = -1;

    static readonly AlignedBuffer zeros = AlignedBufferPool.Shared.RentAligned(ZeroStepBytes);

    static DeviceCalls() => zeros.GetSpan().Clear();

    /// <returns>Null on success, otherwise the error. Never throws, because the lane's thread must survive.</returns>
    public static Exception? Perform(int descriptor, string device, DeviceGeometry geometry, DeviceRequest request, ForcedWrites? forced = null)
    {
        var isBlockDevice = geometry.IsBlockDevice;
        try
        {
            var errno = request.Verb switch
            {
                DeviceVerb.Read => Read(descriptor, request, geometry.Grows),
                DeviceVerb.Write => Write(descriptor, request, durable: false),
                DeviceVerb.WriteDurable => forced?.Write(descriptor, request) ?? Write(descriptor, request, durable: true),
                DeviceVerb.Flush => Flush(descriptor),
                DeviceVerb.Zero => Zero(descriptor, request, isBlockDevice, mayPunch: false),
                DeviceVerb.ZeroPunch => Zero(descriptor, request, isBlockDevice, mayPunch: true),
                DeviceVerb.Discard => Discard(descriptor, request, isBlockDevice),
                DeviceVerb.Copy => request.Copy!(),
                _ => Errno.EINVAL,
            };
            return errno == 0 ? null : Failure(device, request, errno);
        }
        catch (Exception problem)
        {
            Defects.Note(problem, "a device request");
            return new IOException($"{request.Verb} of {request.LengthBytes} bytes at {request.OffsetBytes} of {device} failed: {problem.Message}", problem);
        }
    }

    public static IOException Failure(string device, DeviceRequest request, int errno) => errno == EndOfDevice
        ? new($"{request.Verb} of {request.LengthBytes} bytes at {request.OffsetBytes} of {device} was incomplete: the device has shrunk. "
            + "Check the LUN.")
        : new($"{request.Verb} of {request.LengthBytes} bytes at {request.OffsetBytes} of {device} failed: {Errno.Text(errno)}. "
            + (errno == Errno.ENOSPC ? "Free space on the storage." : "Check the paths to the storage and the kernel log."), errno);

    static int Read(int descriptor, DeviceRequest request, bool grows)
    {
        fixed (byte* start = request.Buffer!.GetSpan()[request.BufferOffset..])
        {
            for (long done = 0; done < request.LengthBytes;)
            {
                var count = Libc.pread(descriptor, start + done, (nuint)(request.LengthBytes - done), request.OffsetBytes + done);
                var isShort = count >= 0 && count < request.LengthBytes - done;
                if (grows && isShort && request.OffsetBytes + done + count >= SizeOf(descriptor))
                {
                    // End of file, possibly in mid-sector: the rest reads as zeros.
                    request.Buffer!.GetSpan().Slice(request.BufferOffset + (int)(done + count), (int)(request.LengthBytes - done - count)).Clear();
                    return 0;
                }

                if (count == 0)
                {
                    return EndOfDevice;
                }

                if (count < 0 && LastErrno() is var errno and not Errno.EINTR)
                {
                    return errno;
                }

                done += Math.Max(count, 0);
            }
        }

        return 0;
    }

    /// <summary>The file size, or long.MaxValue if it is unknown, so that another short read is not mistaken for end of file.</summary>
    static long SizeOf(int descriptor)
    {
        FileStatus status;
        return Libc.statx(descriptor, "", Libc.AT_EMPTY_PATH, Libc.STATX_SIZE, &status) == 0 ? (long)status.Size : long.MaxValue;
    }

    static int Write(int descriptor, DeviceRequest request, bool durable)
    {
        fixed (byte* start = request.Buffer!.GetSpan()[request.BufferOffset..])
        {
            return Write(descriptor, start, request.LengthBytes, request.OffsetBytes, durable);
        }
    }

    static int Write(int descriptor, byte* start, long lengthBytes, long offsetBytes, bool durable)
    {
        var flushAfter = false;
        for (long done = 0; done < lengthBytes;)
        {
            var rest = new IoVector { Base = start + done, Length = (nuint)(lengthBytes - done) };
            var count = durable && !flushAfter
                ? Libc.pwritev2(descriptor, &rest, 1, offsetBytes + done, Libc.RWF_DSYNC)
                : Libc.pwrite(descriptor, rest.Base, rest.Length, offsetBytes + done);
            if (count == 0)
            {
                return EndOfDevice;
            }

            if (count > 0)
            {
                done += count;
                continue;
            }

            switch (LastErrno())
            {
                case Errno.EINTR:
                    break;
                case Errno.EOPNOTSUPP when durable && !flushAfter:
                    // This kernel lacks RWF_DSYNC. Writing and then flushing is slower, but equally durable.
                    flushAfter = true;
                    break;
                case var errno:
                    return errno;
            }
        }

        return flushAfter ? Flush(descriptor) : 0;
    }

    static int Flush(int descriptor)
    {
        while (Libc.fdatasync(descriptor) != 0)
        {
            if (LastErrno() is var errno and not Errno.EINTR)
            {
                return errno;
            }
        }

        return 0;
    }

    /// <summary>Offloads zeroing to the kernel, or else writes zeros: the range must read as zeros afterwards.</summary>
    static int Zero(int descriptor, DeviceRequest request, bool isBlockDevice, bool mayPunch)
    {
        var errno = isBlockDevice
            ? RangeCall(descriptor, Libc.BLKZEROOUT, request)
            : Fallocate(descriptor, Libc.FALLOC_FL_KEEP_SIZE | (mayPunch ? Libc.FALLOC_FL_PUNCH_HOLE : Libc.FALLOC_FL_ZERO_RANGE), request);
        if (errno is not (Errno.EOPNOTSUPP or Errno.ENOTTY or Errno.ENOSYS or Errno.EINVAL))
        {
            return errno;
        }

        for (long done = 0; done < request.LengthBytes;)
        {
            var length = Math.Min(ZeroStepBytes, request.LengthBytes - done);
            fixed (byte* start = zeros.GetSpan())
            {
                errno = Write(descriptor, start, length, request.OffsetBytes + done, durable: false);
            }

            if (errno != 0)
            {
                return errno;
            }

            done += length;
        }

        return 0;
    }

    /// <summary>A discard is only a hint, so lack of support is not an error.</summary>
    static int Discard(int descriptor, DeviceRequest request, bool isBlockDevice)
    {
        var errno = isBlockDevice
            ? RangeCall(descriptor, Libc.BLKDISCARD, request)
            : Fallocate(descriptor, Libc.FALLOC_FL_KEEP_SIZE | Libc.FALLOC_FL_PUNCH_HOLE, request);
        return errno is Errno.EOPNOTSUPP or Errno.ENOTTY or Errno.ENOSYS ? 0 : errno;
    }

    static int RangeCall(int descriptor, nuint call, DeviceRequest request)
    {
        var range = stackalloc ulong[2] { (ulong)request.OffsetBytes, (ulong)request.LengthBytes };
        while (Libc.ioctl(descriptor, call, range) != 0)
        {
            if (LastErrno() is var errno and not Errno.EINTR)
            {
                return errno;
            }
        }

        return 0;
    }

    static int Fallocate(int descriptor, int mode, DeviceRequest request)
    {
        while (Libc.fallocate(descriptor, mode, request.OffsetBytes, request.LengthBytes) != 0)
        {
            if (LastErrno() is var errno and not Errno.EINTR)
            {
                return errno;
            }
        }

        return 0;
    }

    static int LastErrno() => Marshal.GetLastPInvokeError();
}
