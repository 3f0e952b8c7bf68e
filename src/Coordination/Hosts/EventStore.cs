using OvirtSpm.Formats.EventLog;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>The pool's history as the SPM of one term writes it: one write at a time, and the fence is asked before it and when it has returned.</summary>
/// <remarks>Nothing waits for it, not even the end of the term: <see cref="EventReading"/> knows what to think of a write that lands late.</remarks>
sealed class EventStore(EventArea area, PoolFence fence)
{
    readonly SemaphoreSlim turn = new(1);

    /// <summary>What is there, as long as nothing was written since it was read.</summary>
    EventReading? known;
    EventWriter? writer;

    /// <summary>Opens the device and starts to read the log. A failure occurs again, and is reported, when the log is used.</summary>
    public void Open() => _ = ReadAsync().ContinueWith(static read => read.Exception, TaskScheduler.Default);

    /// <summary>Waits for what is being written.</summary>
    /// <param name="stop">Ends the waiting, not what has begun.</param>
    public async Task<EventReading> ReadAsync(CancellationToken stop = default)
    {
        await turn.WaitAsync(stop);
        try
        {
            return known ??= await area.ReadAsync();
        }
        finally
        {
            turn.Release();
        }
    }

    /// <returns>Entries that must be there together are too many for one block: nothing of them was written.</returns>
    public static bool IsTooLarge(IEnumerable<EventEntry> together) => !new EventWriter(Guid.Empty, 512, 1, EventReading.Empty).Fits(together);

    /// <param name="groups">Each is there as a whole or not at all.</param>
    /// <exception cref="Refusal"><see cref="RefusalCode.NotLeader"/>: the term is over and nothing was written. Otherwise some of it may be there.</exception>
    /// <exception cref="IOException">The device failed; some of it may be there.</exception>
    public async Task AppendAsync(IReadOnlyList<IReadOnlyList<EventEntry>> groups, CancellationToken stop = default)
    {
        await turn.WaitAsync(stop);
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
                    // R1: a successor may have read before this landed.
                    throw Refusal.Unknown(Over);
                }
                writer.Landed(block);
                done += count;
            }
        }
        catch
        {
            // What is there now is read again before anything follows.
            writer = null;
            throw;
        }
        finally
        {
            turn.Release();
        }
    }

    string Over => $"this host stopped being SPM ({fence.ClosedBecause ?? "its deadline passed"}) before the pool's event log was written.";
}
