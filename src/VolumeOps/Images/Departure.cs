using System.Collections.Concurrent;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>
/// The source side of a move to another domain. It serves reads from the held chain until the target's SPM confirms its copy or times out.
/// </summary>
sealed class Departure(TimeSpan idleLimit, TimeProvider clock)
{
    readonly DiskSession<ILeavingChain> session = new("a move to another domain", idleLimit, clock);
    readonly ConcurrentDictionary<Guid, Coverage> served = [];
    volatile bool isServed;
    ISharedMemory? shared;

    /// <inheritdoc cref="DepartureRequest.Stays"/>
    public bool Stays { get; init; }

    /// <summary>Completes when the chain is held and can be read.</summary>
    public Task Opened => session.Opened;

    /// <summary>The chain that is being moved; available once <see cref="Opened"/> has completed.</summary>
    public ILeavingChain? Chain { get; private set; }

    public long SizeBytes => Chain?.Volumes.Sum(volume => volume.AllocatedBytes) ?? 0;

    /// <summary>The target's buffers; empty unless its SPM is on this machine.</summary>
    public Memory<byte> SharedMemory => shared?.Memory ?? default;

    /// <summary>Serves reads until the target confirms its copy. The caller may then remove the chain.</summary>
    public async Task RunAsync(ILeavingChain leaving, Func<bool> holds, CancellationToken stop)
    {
        Chain = leaving;
        try
        {
            await session.RunAsync(leaving, holds, stop);
        }
        finally
        {
            Interlocked.Exchange(ref shared, null)?.Dispose();
        }
    }

    /// <summary>Accepts only the first memory, because reads into it may be in flight.</summary>
    public Task<bool> TryShareAsync(Func<ISharedMemory?> open) => session.UseAsync(_ =>
    {
        var memory = open();
        if (Interlocked.CompareExchange(ref shared, memory, null) is null)
        {
            return Task.FromResult(memory is not null);
        }
        memory?.Dispose();
        return Task.FromResult(false);
    });

    /// <summary>Confirms that the target has a complete copy. Idempotent, so that the target can retry after a lost reply.</summary>
    /// <exception cref="Refusal">The target has not read all of the data, so it cannot have a copy.</exception>
    public async Task FinishAsync()
    {
        if (!Stays && !isServed)
        {
            await session.UseAsync(RequireServedAsync);
            isServed = true;
        }
        session.Finish();
    }

    /// <summary>
    /// Resets the idle timer. The target needs this while it verifies its copy, because it sends no reads during that time.
    /// </summary>
    public void KeepAlive() => session.KeepAlive();

    /// <exception cref="Refusal">The volume is not part of the chain.</exception>
    public MovedVolume Volume(Guid volume) => Chain?.Volumes.FirstOrDefault(one => one.Uuid == volume)
        ?? throw Refusal.NotFound($"volume {volume} is not part of this move.");

    public Task ReadAsync(Guid volume, long offsetBytes, Memory<byte> into) => session.UseAsync(async leaving =>
    {
        await leaving.ReadAsync(volume, offsetBytes, into);
        var coverage = ServedOf(Volume(volume));
        lock (coverage)
        {
            coverage.Add(offsetBytes, into.Length);
        }
    });

    Coverage ServedOf(MovedVolume volume) => served.GetOrAdd(volume.Uuid, _ => new Coverage(volume.AllocatedBytes));

    /// <summary>Compares what was read with what a target copies: it skips holes and free clusters.</summary>
    async Task RequireServedAsync(ILeavingChain leaving)
    {
        foreach (var volume in leaving.Volumes)
        {
            var isRaw = volume.Slot.Format == VolumeFormat.Raw;
            var bytes = isRaw ? Math.Min(volume.AllocatedBytes, volume.Slot.CapacityBytes) : volume.AllocatedBytes;
            var runs = await new LeavingVolume(leaving, volume, CancellationToken.None).RunsAsync(bytes);
            var coverage = ServedOf(volume);
            long MissingOf(DiskRun run) => run.Length - coverage.Within(run.Start, run.Length).Sum(part => part.LengthBytes);
            lock (coverage)
            {
                if (runs.Where(run => !run.Zero).Sum(MissingOf) is > 0 and var missing)
                {
                    throw Refusal.Conflict($"the move cannot be finished: {missing} bytes of volume {volume.Name} have not been read. "
                        + "Read them, or cancel the move. The volume stays where it is.");
                }
            }
        }
    }
}
