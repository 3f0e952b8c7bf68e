using OvirtSpm.Formats.EventLog;

namespace OvirtSpm.Coordination;

/// <summary>The region of the pool's history on its LUN.</summary>
sealed class EventArea(IControlArea ground)
{
    ILeaseArea? area;

    public Guid Pool => ground.Superblock.Pool;

    public int SectorSize => ground.SectorSize;

    /// <summary>On first use the device is opened once more for it, which takes as long as it takes to answer.</summary>
    public ILeaseArea Area => area ??= ground.Aside(SpmLayout.Events);

    /// <exception cref="IOException">The device failed.</exception>
    public async Task<EventReading> ReadAsync()
    {
        var found = new List<EventBlock>();
        var segment = new byte[EventRing.SegmentBytes];
        for (var at = 0; at < EventRing.SizeBytes; at += segment.Length)
        {
            await Area.ReadAsync(at, segment);
            found.AddRange(EventReading.Find(segment, Pool, at, SectorSize));
        }
        return EventReading.Of(found);
    }

    /// <summary>A few small reads instead of all of it: whatever is new begins at one of a few places.</summary>
    public async Task<bool> HasNewsAsync(EventReading known)
    {
        var epoch = known.Blocks is [.., var last] ? last.Epoch : 0;
        foreach (var (offset, length) in EventRing.NewsBehind(known.EndBytes))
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
