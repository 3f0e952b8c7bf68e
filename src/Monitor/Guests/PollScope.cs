namespace OvirtSpm.Monitor.Guests;

/// <summary>What a poll reads even if the guest's disks are unchanged. On a long chain, each of these stalls the guest.</summary>
[Flags]
public enum PollScope
{
    None = 0,

    /// <summary>The sizes and thresholds of the images. Through libvirt, this includes the highest writes.</summary>
    Images = 1,

    /// <summary>The io-status of the devices, if the guest is paused on an I/O error.</summary>
    IoStatusIfPaused = 2,

    /// <summary>The io-status of the devices, in any run state.</summary>
    IoStatus = 4,
}

/// <summary>Chooses the scope of each poll, so that the cost of watching grows at most in proportion to the layers.</summary>
internal sealed class PollSchedule
{
    /// <summary>QEMU describes a chain of this many layers in about a millisecond.</summary>
    private const int ShortChain = 8;

    /// <summary>QEMU describes a chain of this many layers in about 50 ms.</summary>
    private const int MediumChain = 32;

    private static readonly TimeSpan MediumInterval = TimeSpan.FromMinutes(1);

    private TimeSpan imagesReadAt;

    /// <param name="last">The previous poll of this session; null for the first.</param>
    /// <param name="hasEvents">The session reports I/O errors, so the io-status of a running guest is of no use.</param>
    public PollScope Next(BlockState? last, GuestDisks disks, bool hasEvents, TimeSpan now)
    {
        if (last is { Layers: <= ShortChain } && !hasEvents)
            return PollScope.Images | PollScope.IoStatus;
        if (!AreImagesDue(last?.Layers ?? 0, disks, now))
            return PollScope.None;
        imagesReadAt = now;
        return PollScope.Images;
    }

    private bool AreImagesDue(int layers, GuestDisks disks, TimeSpan now)
    {
        if (layers <= ShortChain || layers <= MediumChain && disks.LackThreshold)
            return true;
        // A guest that waits at its volume's maximum size may have had its disk resized, and a stall does it no harm.
        return (layers <= MediumChain || disks.WaitAtMaximum) && now - imagesReadAt >= MediumInterval;
    }
}
