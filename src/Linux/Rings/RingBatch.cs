using System.Buffers;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux.Rings;

/// <summary>Reads or writes scattered parts of a file side by side, through an io_uring that lasts only for that call.</summary>
static class RingBatch
{
    /// <summary>The most requests in flight. Together they also stay within <see cref="DirectTwin.RequestBytes"/>.</summary>
    const int Depth = 32;

    /// <summary>Blocks until no request is in flight.</summary>
    /// <returns>The parts that failed or were cut short, or all of them without io_uring. The caller must repeat those in full.</returns>
    public static List<PiecePart> Run(SafeFileHandle file, bool writes, List<PiecePart> parts)
    {
        using var queues = TryOpen();
        if (queues is null)
        {
            return parts;
        }
        var pins = new MemoryHandle[parts.Count];
        try
        {
            for (var index = 0; index < parts.Count; index++)
            {
                pins[index] = parts[index].Bytes.Pin();
            }
            var code = writes ? RingAbi.IORING_OP_WRITE : RingAbi.IORING_OP_READ;
            return Run(queues, new() { Code = code, Descriptor = (int)file.DangerousGetHandle() }, parts, pins);
        }
        finally
        {
            Array.ForEach(pins, pin => pin.Dispose());
        }
    }

    static unsafe List<PiecePart> Run(RingQueues queues, RingAbi.Submission call, List<PiecePart> parts, MemoryHandle[] pins)
    {
        List<PiecePart> failed = [];
        var (next, inFlight, bytesInFlight) = (0, 0, 0L);
        while (next < parts.Count || inFlight > 0)
        {
            while (next < parts.Count && HasRoomFor(parts[next]))
            {
                var (run, bytes) = parts[next];
                var address = (long)pins[next].Pointer;
                queues.Add(call with { OffsetBytes = run.Start, Address = address, LengthBytes = bytes.Length, Ticket = next });
                next++;
                inFlight++;
                bytesInFlight += bytes.Length;
            }
            queues.Wait(forDevice: true);
            while (queues.TryTake(out var completion))
            {
                var part = parts[(int)completion.Ticket];
                inFlight--;
                bytesInFlight -= part.Bytes.Length;
                if (completion.Result != part.Bytes.Length)
                {
                    failed.Add(part);
                }
            }
        }
        return failed;

        bool HasRoomFor(PiecePart part) =>
            inFlight == 0 || (inFlight < Depth && bytesInFlight + part.Bytes.Length <= DirectTwin.RequestBytes);
    }

    static RingQueues? TryOpen()
    {
        try
        {
            return new RingQueues(plain: true);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
