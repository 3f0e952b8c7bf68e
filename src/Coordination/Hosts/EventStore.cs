using OvirtSpm.Formats.EventLog;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>Writes the event log during one SPM term. Writes are serialized, and the fence is checked before and after each.</summary>
/// <remarks>The end of a term does not wait for these writes, because <see cref="EventReading"/> recognizes late ones.</remarks>
sealed class EventStore(EventArea area, PoolFence fence)
{
    readonly SemaphoreSlim turn = new(1);

    /// <summary>The cached content of the log. Each append invalidates it.</summary>
    EventReading? known;
    EventWriter? writer;

    /// <summary>Opens the device and starts to read the log. A failure occurs again, and is reported, when the log is used.</summary>
    public void Open() => _ = ReadAsync().ContinueWith(static read => read.Exception, TaskScheduler.Default);

    /// <summary>Reads the log, after any append in progress has finished.</summary>
    /// <param name="stop">Cancels the wait, but not a read that has started.</param>
    public async Task<EventReading> ReadAsync(CancellationToken stop = default)
    {
        using var held = await turn.EnterAsync(stop);
        return known ??= await area.ReadAsync();
    }

    /// <returns>True if the entries of an atomic group do not fit in one block.</returns>
    public static bool IsTooLarge(IEnumerable<EventEntry> together) => !new EventWriter(Guid.Empty, 512, 1, EventReading.Empty).Fits(together);

    /// <param name="groups">Each group is written atomically.</param>
    /// <exception cref="Refusal">
    /// The term has ended. With <see cref="RefusalCode.NotLeader"/> nothing was written; otherwise some groups may have been.
    /// </exception>
    /// <exception cref="IOException">The device failed. Some groups may have been written.</exception>
    public async Task AppendAsync(IReadOnlyList<IReadOnlyList<EventEntry>> groups, CancellationToken stop = default)
    {
        using var held = await turn.EnterAsync(stop);
        try
        {
            writer ??= new EventWriter(area.Pool, area.SectorSize, fence.Epoch, known ?? await area.ReadAsync());
            known = null;
            for (var done = 0; done < groups.Count;)
            {
                var (block, bytes, count) = writer.Next([.. groups.Skip(done)]);
                if (fence.Issue(() => area.Area.WriteAsync(block.OffsetBytes, bytes)) is not { } writing)
                {
                    throw done == 0 ? Refusal.NotLeader(Over) : Refusal.Unknown(Over);
                }
                await writing;
                if (!fence.MayWrite())
                {
                    // R1: a successor may have read the log before this write completed.
                    throw Refusal.Unknown(Over);
                }
                writer.Landed(block);
                done += count;
            }
        }
        catch
        {
            // The state on disk is unknown, so reread it before the next append.
            writer = null;
            throw;
        }
    }

    string Over => $"this host stopped being SPM ({fence.ClosedBecause ?? "its deadline passed"}) before the pool's event log was written.";
}
