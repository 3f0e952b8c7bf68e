using OvirtSpm.Formats.EventLog;

namespace OvirtSpm.Coordination;

/// <summary>The region of the LUN that stores the event log.</summary>
sealed class EventArea(IControlArea controlArea)
{
    /// <summary>Two segments, because each request costs the storage's latency. It divides the size of the log.</summary>
    const int ReadBytes = 2 * EventRing.SegmentBytes;

    ILeaseArea? area;

    public Guid Pool => controlArea.Superblock.Pool;

    public int SectorSize => controlArea.SectorSize;

    /// <summary>The first use reopens the device, which blocks if the device does not respond.</summary>
    public ILeaseArea Area => area ??= controlArea.Aside(SpmLayout.Events);

    /// <exception cref="IOException">The device failed.</exception>
    public async Task<EventReading> ReadAsync()
    {
        var found = new List<EventBlock>();
        var piece = new byte[ReadBytes];
        for (var at = 0; at < EventRing.SizeBytes; at += piece.Length)
        {
            await Area.ReadAsync(at, piece);
            for (var segment = 0; segment < piece.Length; segment += EventRing.SegmentBytes)
            {
                found.AddRange(EventReading.Find(piece.AsMemory(segment, EventRing.SegmentBytes), Pool, at + segment, SectorSize));
            }
        }
        return EventReading.Of(found);
    }

    /// <summary>Checks for new blocks without reading the whole log, since they can start at only a few offsets.</summary>
    public async Task<bool> HasNewsAsync(EventReading known)
    {
        var epoch = known.Blocks is [.., var last] ? last.Epoch : 0;
        foreach (var (offset, length) in EventRing.NextBlockRanges(known.EndBytes))
        {
            var piece = new byte[length];
            await Area.ReadAsync(offset, piece);
            if (EventReading.Find(piece, Pool, offset, SectorSize).Any(block => block.Number > known.Last && block.Epoch >= epoch))
            {
                return true;
            }
        }
        return false;
    }
}
