using static OvirtSpm.Linux.Rings.RingAbi;

namespace OvirtSpm.Linux.Rings;

/// <summary>A <see cref="DeviceRequest"/> by a ring, as <see cref="DeviceCalls"/> does it by blocking.</summary>
/// <param name="finish">Called once, when the kernel has returned the request: with what went wrong, or null.</param>
sealed class RingRequest(Ring ring, DevicePlaces places, int descriptor, DirectBlockDevice device, DeviceRequest request, Action<DeviceRequest, Exception?> finish) : IRingCall
{
    public static bool Knows(DeviceVerb verb) => verb is DeviceVerb.Read or DeviceVerb.Write or DeviceVerb.WriteDurable or DeviceVerb.Flush;

    /// <summary>On the ring's thread.</summary>
    public void Begin()
    {
        ring.BeginRequest();
        if (places.TakeAsync(request.LengthBytes) is { IsCompleted: false } place)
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

    /// <summary>What was done in part, or cannot be done without blocking. Nobody has been answered, so all of it may be done again.</summary>
    void Repeat()
    {
        try
        {
            new Thread(() => End(DeviceCalls.Perform(descriptor, device.Path, device.Geometry, request))) { IsBackground = true }.Start();
        }
        catch (OutOfMemoryException)
        {
            // This process may have no more threads.
            End(DeviceCalls.Failure(device.Path, request, Errno.EAGAIN));
        }
    }

    void End(Exception? failure)
    {
        places.GiveBack(request.LengthBytes);
        finish(request, failure);
    }
}
