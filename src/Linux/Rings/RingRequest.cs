using static OvirtSpm.Linux.Rings.RingAbi;

namespace OvirtSpm.Linux.Rings;

/// <summary>Executes a <see cref="DeviceRequest"/> through an io_uring; <see cref="DeviceCalls"/> is the blocking equivalent.</summary>
/// <param name="finish">Called once when the request has completed, with the error or null.</param>
sealed class RingRequest(Ring ring, InFlightLimiter limiter, int descriptor, DirectBlockDevice device, DeviceRequest request,
    Action<DeviceRequest, Exception?> finish) : IRingCall
{
    public static bool Supports(DeviceVerb verb) =>
        verb is DeviceVerb.Read or DeviceVerb.Write or DeviceVerb.WriteDurable or DeviceVerb.Flush;

    /// <summary>Must be called on the ring's thread.</summary>
    public void Begin()
    {
        ring.BeginRequest();
        if (limiter.AcquireAsync(request.LengthBytes) is { IsCompleted: false } place)
        {
            place.GetAwaiter().UnsafeOnCompleted(() => ring.TryPost(Call));
            return;
        }
        Call();
    }

    // R7: the kernel's request refers to the open file description, so its lock outlives a killed process until the write has returned.
    void Call() => ring.Call(
        request.Verb == DeviceVerb.Flush
            ? new() { Code = IORING_OP_FSYNC, Descriptor = descriptor, Flags = IORING_FSYNC_DATASYNC }
            : new()
            {
                Code = request.Verb == DeviceVerb.Read ? IORING_OP_READ : IORING_OP_WRITE, Descriptor = descriptor, OffsetBytes = request.OffsetBytes,
                Address = request.Address, LengthBytes = (int)request.LengthBytes, Flags = request.Verb == DeviceVerb.WriteDurable ? Libc.RWF_DSYNC : 0,
            },
        this);

    void IRingCall.Returned(int result)
    {
        ring.EndRequest();
        if (result == request.LengthBytes)
        {
            End(null);
        }
        else if (result < 0 && -result is not (Errno.EAGAIN or Errno.EINTR or Errno.ECANCELED or Errno.EOPNOTSUPP))
        {
            End(DeviceCalls.Failure(device.Path, request, -result));
        }
        else
        {
            Repeat();
        }
    }

    /// <summary>
    /// Repeats a short, interrupted or unsupported request in full as a blocking call. That is safe because it is unacknowledged.
    /// </summary>
    void Repeat()
    {
        try
        {
            new Thread(() => End(DeviceCalls.Perform(descriptor, device.Path, device.Geometry, request))) { IsBackground = true }.Start();
        }
        catch (OutOfMemoryException)
        {
            // The process has reached its thread limit.
            End(DeviceCalls.Failure(device.Path, request, Errno.EAGAIN));
        }
    }

    void End(Exception? failure)
    {
        limiter.Release(request.LengthBytes);
        finish(request, failure);
    }
}
