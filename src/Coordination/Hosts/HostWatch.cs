using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>Determines which host ids are held and whether their holders are alive. It only reads, and needs no host id.</summary>
sealed class HostWatch(IHostIds controlArea, TimeProvider bootClock)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Returns the host ids that are held or damaged, in ascending order.</summary>
    public Task<IReadOnlyList<HostHolder>> HeldAsync() => HeldAsync(controlArea);

    public static async Task<IReadOnlyList<HostHolder>> HeldAsync(IHostIds controlArea)
    {
        var size = controlArea.Ids.SectorSize;
        var sectors = new byte[SpmLayout.Hosts * size];
        await controlArea.Ids.ReadAsync(0, sectors);
        var held = new List<HostHolder>();
        for (var id = 1; id <= SpmLayout.Hosts; id++)
        {
            var error = LeaderRecord.TryParse(LeaderKind.HostId, sectors.AsSpan((id - 1) * size, size), out var lease);
            if (error != RecordError.None || lease!.Timestamp != 0)
            {
                held.Add(new HostHolder(id, error, lease));
            }
        }
        return held;
    }

    /// <summary>
    /// Polls until each holder is proven dead: unchanged for 8 T + W, with the larger of its own and the pool's timeouts (R19).
    /// </summary>
    /// <returns>
    /// A holder that is alive or unreadable; null if each is dead, has released its host id, or was replaced by a new generation.
    /// </returns>
    public async Task<HostHolder?> FindLivingAsync(IReadOnlyList<HostHolder> held, CancellationToken stop)
    {
        if (held.FirstOrDefault(holder => !holder.IsReadable) is { } unknown)
        {
            return unknown;
        }
        // R19: without host records, assume a watchdog timeout of at least 60 s.
        var records = controlArea is IControlArea pool ? await new HostRecordStore(pool).ReadAllAsync() : null;
        TimeSpan? Watchdog(HostHolder holder) => records?[holder.HostId - 1].Reading(holder.Lease!.OwnerGeneration) is HostRecordReading.Usable { Record: var record }
            ? TimeSpan.FromSeconds(record.WatchdogTimeoutSeconds) : null;
        var watching = held.ToDictionary(holder => holder.HostId);
        var started = bootClock.GetTimestamp();
        while (watching.Count > 0)
        {
            var asked = bootClock.GetElapsedTime(started);
            var now = (await HeldAsync()).ToDictionary(holder => holder.HostId);
            foreach (var (id, seen) in watching.ToList())
            {
                if (!now.TryGetValue(id, out var holder)
                    || holder is { IsReadable: true } && holder.Lease!.OwnerGeneration != seen.Lease!.OwnerGeneration)
                {
                    watching.Remove(id); // That generation has ended. A new generation is not monitored.
                }
                else if (!holder.IsReadable || holder.Lease!.Timestamp != seen.Lease!.Timestamp)
                {
                    return holder;
                }
                else if (asked > controlArea.Timing.DeadAfter(TimeSpan.FromSeconds(seen.Lease!.IoTimeoutSeconds), Watchdog(seen)))
                {
                    watching.Remove(id);
                }
            }
            if (watching.Count > 0)
            {
                await Task.Delay(PollInterval, bootClock, stop);
            }
        }
        return null;
    }
}
