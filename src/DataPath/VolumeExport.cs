using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace OvirtSpm.DataPath;

/// <summary>Serves an active volume over NBD directly from its extents, and has it extended on demand.</summary>
/// <remarks>
/// The export is at least as large as the volume's maximum size. Beyond the allocated end, reads return zeros, trims do nothing, and writes
/// wait for an extend for up to <see cref="VolumeExportOptions.HoldLimit"/>. New extents are not zeroed, so the image format must not
/// assume that unwritten space still reads as zeros after an extend.
/// </remarks>
public sealed partial class VolumeExport : INbdExport, ILiveVolume
{
    // R13: no single write, zeroing or discard on the device is larger than this; the fence is checked between steps.
    const long StepBytes = 32L << 20;

    readonly VolumeExportOptions options;
    readonly TimeProvider clock;
    readonly ExportMetrics? metrics;
    readonly ILogger logger;
    readonly HeldWrites held;
    readonly IssuedWrites issued = new();
    readonly Lock guard = new();
    volatile SegmentTable table;
    volatile bool closed;

    /// <summary>The allocation when a write last failed for lack of space; -1 once a write has got beyond it.</summary>
    long refusedAtBytes = -1;

    /// <param name="table">The live layout; it may be empty.</param>
    /// <exception cref="ArgumentException">Sizes are not whole sectors.</exception>
    public VolumeExport(
        VolumeExportOptions options, SegmentTable table, int sectorSize, IGrowthRequests growth, TimeProvider clock, ExportMetrics? metrics = null, ILogger? logger = null)
    {
        if (sectorSize is not (512 or 4096) || options.MaximumBytes <= 0 || options.MaximumBytes % sectorSize != 0)
        {
            throw new ArgumentException($"The disk size of {options.MaximumBytes} bytes is not a multiple of the sector size, "
                + $"{sectorSize} bytes.", nameof(options));
        }

        if (table.Devices.Any(device => device.SectorSize != sectorSize))
        {
            throw new ArgumentException($"{table.Devices[0].Name} does not have {sectorSize}-byte sectors.", nameof(table));
        }

        this.options = options;
        this.table = table;
        this.clock = clock;
        this.metrics = metrics;
        this.logger = logger ?? NullLogger.Instance;
        SectorSize = sectorSize;
        (maximumBytes, readOnly, advertisesWrites) =
            (options.MaximumBytes, options.ReadOnly, options.MayBecomeWritable || !options.ReadOnly);
        held = new HeldWrites(growth, options, clock, metrics);
        held.Grown(table.AllocatedBytes);
    }

    public string Name => options.Name;

    public long SizeBytes => Volatile.Read(ref maximumBytes);

    public int SectorSize { get; }

    public bool ReadOnly => readOnly;

    public SegmentTable Table => table;

    public long AllocatedBytes => table.AllocatedBytes;

    /// <summary>Deactivation has started or completed.</summary>
    public bool IsClosed => closed;

    /// <summary>The number of requests that are waiting for space, or for this host to become the writer (G4).</summary>
    public int HeldWrites => held.Count + heldInStandby;

    /// <summary>The number of writes in flight on the device.</summary>
    public int OutstandingWrites => issued.Count;

    public bool IsOutOfSpace => refusedAtBytes >= 0 && !readOnly;

    bool ILiveVolume.OutlivesNode => false;

    long ILiveVolume.ReserveBytes => 0;

    Task<GrowOutcome> ILiveVolume.GrowAsync(SegmentTable next) => Task.FromResult(Grow(next));

    Task<DeactivateOutcome> ILiveVolume.CutOffAsync(TimeSpan limit) => DeactivateAsync(limit);

    /// <summary>R12: loads a larger table, unless it is stale or would remap data of the live one.</summary>
    public GrowOutcome Grow(SegmentTable next)
    {
        lock (guard)
        {
            var live = table;
            if (closed)
            {
                return Refuse(GrowRefusal.Deactivated, "it is being deactivated");
            }

            if (next.RefusalAfter(live) is var (reason, why))
            {
                return Refuse(reason, why);
            }

            if (next.Devices.Any(device => device.SectorSize != SectorSize))
            {
                return Refuse(GrowRefusal.SectorSize, $"a device does not have {SectorSize}-byte sectors");
            }

            table = next;
            held.Grown(next.AllocatedBytes);
            return new GrowOutcome.Grown(next.AllocatedBytes);
        }
    }

    public async ValueTask<NbdError> ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken gone)
    {
        metrics?.Requested(RequestKind.Read, buffer.Length);
        if (standby is { HoldsReads: true } yielded)
        {
            await AwaitWritableAsync(yielded, gone);
        }
        if (Refusal(offsetBytes, buffer.Length, AnnouncedBytes, NbdError.Invalid) is { } refused)
        {
            return Answer(refused);
        }

        if (standby is { } waiting && offsetBytes + buffer.Length > table.AllocatedBytes && await FollowAsync(waiting) is not NbdError.None and var unknown)
        {
            return unknown;
        }
        var live = table;
        var inside = (int)Math.Clamp(live.AllocatedBytes - offsetBytes, 0, buffer.Length);
        try
        {
            for (var done = 0; done < inside;)
            {
                gone.ThrowIfCancellationRequested();
                var piece = live.FirstPiece(offsetBytes + done, inside - done);
                await piece.Device.ReadAsync(piece.DeviceOffsetBytes, buffer.Slice(done, (int)piece.LengthBytes));
                done += (int)piece.LengthBytes;
            }
        }
        catch (Exception problem) when (problem is IOException or ObjectDisposedException && !live.IsPrefixOf(table))
        {
            // The extents were relocated; the read is retried below.
        }
        catch (IOException problem)
        {
            return Failed(problem);
        }
        if (live != table && !live.IsPrefixOf(table))
        {
            // R44: the former extents may have been reused, or their device removed, while this read was in flight.
            return await ReadAsync(offsetBytes, buffer, gone);
        }

        // R31: reads never wait for space.
        buffer.Span[inside..].Clear();
        return NbdError.None;
    }

    public ValueTask<NbdError> WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, bool fua, CancellationToken gone)
    {
        metrics?.Requested(RequestKind.Write, data.Length);
        var write = new RangeChange(fua ? RangeChange.Operation.WriteDurable : RangeChange.Operation.Write, offsetBytes, data.Length, data);
        return standby is { } waiting ? WriteAfterStandbyAsync(write, waiting, gone) : WriteAsync(write, gone);
    }

    public async ValueTask<NbdError> WriteZeroesAsync(long offsetBytes, long lengthBytes, NbdCommandFlags flags, CancellationToken gone)
    {
        metrics?.Requested(RequestKind.Zero, lengthBytes);
        await AwaitWritableAsync(gone);
        if (RefusalOfChange(offsetBytes, lengthBytes, NbdError.NoSpace) is { } refused)
        {
            return Answer(refused);
        }

        var end = offsetBytes + lengthBytes;
        if (flags.HasFlag(NbdCommandFlags.FastZero)
            && (end > table.AllocatedBytes || table.Locate(offsetBytes, lengthBytes).Any(piece => !piece.Device.ZeroIsFast)))
        {
            // Not counted as an error: the client retries without the flag, or writes the data itself.
            return NbdError.NotSupported;
        }

        if (end > table.AllocatedBytes && await held.WaitAsync(end, gone) is var error and not NbdError.None)
        {
            return Answer(error);
        }

        var done =
            await ChangeAsync(new(flags.HasFlag(NbdCommandFlags.NoHole) ? RangeChange.Operation.Zero : RangeChange.Operation.ZeroPunch,
                offsetBytes, lengthBytes), gone);
        return done == NbdError.None && flags.HasFlag(NbdCommandFlags.ForceUnitAccess) ? await FlushAsync(gone) : done;
    }

    public async ValueTask<NbdError> TrimAsync(long offsetBytes, long lengthBytes, bool fua, CancellationToken gone)
    {
        metrics?.Requested(RequestKind.Trim, lengthBytes);
        if (RefusalOfChange(offsetBytes, lengthBytes, NbdError.Invalid) is { } refused)
        {
            return Answer(refused);
        }

        var inside = Math.Clamp(table.AllocatedBytes - offsetBytes, 0, lengthBytes);
        if (inside == 0 || !options.PassTrims())
        {
            return NbdError.None;
        }

        var done = await ChangeAsync(new(RangeChange.Operation.Discard, offsetBytes, inside), gone);
        return done == NbdError.None && fua ? await FlushAsync(gone) : done;
    }

    public async ValueTask<NbdError> FlushAsync(CancellationToken gone)
    {
        metrics?.Requested(RequestKind.Flush, 0);
        try
        {
            // C7: held writes have not been acknowledged, so the flush does not wait for them.
            foreach (var device in table.Devices)
            {
                await device.FlushAsync();
            }

            return NbdError.None;
        }
        catch (Exception problem) when (problem is IOException or ObjectDisposedException)
        {
            return Failed(problem);
        }
    }

    public IReadOnlyList<NbdExtent> BlockStatus(long offsetBytes, long lengthBytes, int extentsMax)
    {
        metrics?.Requested(RequestKind.Status, 0);
        var inside = Math.Clamp(table.AllocatedBytes - offsetBytes, 0, lengthBytes);
        var extents = new List<NbdExtent>(2);
        if (inside > 0)
        {
            extents.Add(new((uint)inside, NbdAllocation.Allocated));
        }

        if (inside < lengthBytes && extents.Count < extentsMax)
        {
            extents.Add(new((uint)(lengthBytes - inside), NbdAllocation.Hole | NbdAllocation.Zero));
        }

        return extents;
    }

    /// <summary>Fails the writes that are waiting for space, rejects new requests, and waits for the writes in flight.</summary>
    /// <param name="limit">How long to wait; the outcome reports any writes that are still in flight.</param>
    public async Task<DeactivateOutcome> DeactivateAsync(TimeSpan limit)
    {
        lock (guard)
        {
            closed = true;
        }

        held.Close();
        var returned = issued.Close();
        try
        {
            await returned.WaitAsync(limit, clock);
            return new DeactivateOutcome.Returned();
        }
        catch (TimeoutException)
        {
            return new DeactivateOutcome.StillWriting(issued.Count, returned);
        }
    }

    async ValueTask<NbdError> WriteAfterStandbyAsync(RangeChange write, Standby waiting, CancellationToken gone)
    {
        await AwaitWritableAsync(waiting, gone);
        return await WriteAsync(write, gone);
    }

    ValueTask<NbdError> WriteAsync(in RangeChange write, CancellationToken gone) =>
        RefusalOfChange(write.OffsetBytes, write.LengthBytes, NbdError.NoSpace) is { } refused ? new(Answer(refused))
        : write.OffsetBytes + write.LengthBytes > table.AllocatedBytes ? WriteWhenGrownAsync(write, gone)
        : ChangeAsync(write, gone);

    async ValueTask<NbdError> WriteWhenGrownAsync(RangeChange write, CancellationToken gone) =>
        await held.WaitAsync(write.OffsetBytes + write.LengthBytes, gone) is var error and not NbdError.None
            ? Answer(error) : await ChangeAsync(write, gone);

    async ValueTask<NbdError> ChangeAsync(RangeChange change, CancellationToken gone)
    {
        if (!issued.TryBegin())
        {
            return Answer(NbdError.ShuttingDown);
        }

        try
        {
            if (readOnly)
            {
                // The volume became read-only while this write was waiting for space.
                return Answer(NbdError.NotPermitted);
            }
            if (refusedAtBytes >= 0 && change.OffsetBytes + change.LengthBytes > refusedAtBytes)
            {
                refusedAtBytes = -1;
            }
            var live = table;
            for (var done = 0L; done < change.LengthBytes;)
            {
                var piece = live.FirstPiece(change.OffsetBytes + done, change.LengthBytes - done);
                piece = piece.LengthBytes > StepBytes ? piece with { LengthBytes = StepBytes } : piece;
                // A disconnected client resends the write after reconnecting, and this copy could land late and overwrite newer data.
                gone.ThrowIfCancellationRequested();
                if (!live.Contains(piece))
                {
                    throw new InvalidOperationException($"Volume {Name}: data for offset {piece.DeviceOffsetBytes} of {piece.Device.Name} "
                        + "is outside the volume. Nothing was written there.");
                }

                // Check the fence for each piece: the deadline may have passed while the request waited for space or for the previous
                // piece.
                if (options.Issue is not { } issue)
                {
                    await change.Begin(piece, done);
                }
                else if (issue(RangeChange.Beginning(change, piece, done)) is { } issuing)
                {
                    await issuing;
                }
                else
                {
                    return Answer(NbdError.ShuttingDown);
                }
                done += piece.LengthBytes;
            }

            return NbdError.None;
        }
        catch (Exception problem) when (problem is IOException or ObjectDisposedException)
        {
            return Failed(problem);
        }
        finally
        {
            issued.End();
        }
    }

    NbdError? RefusalOfChange(long offsetBytes, long lengthBytes, NbdError pastTheEnd) =>
        ReadOnly ? NbdError.NotPermitted : Refusal(offsetBytes, lengthBytes, SizeBytes, pastTheEnd);

    NbdError? Refusal(long offsetBytes, long lengthBytes, long endBytes, NbdError pastTheEnd)
    {
        if (closed)
        {
            return NbdError.ShuttingDown;
        }

        if (offsetBytes < 0 || lengthBytes <= 0 || offsetBytes % SectorSize != 0 || lengthBytes % SectorSize != 0)
        {
            return NbdError.Invalid;
        }

        return offsetBytes > endBytes - lengthBytes ? pastTheEnd : null;
    }

    GrowOutcome.Refused Refuse(GrowRefusal reason, string why)
    {
        var message = $"The new layout of volume {Name} was not loaded: {why}. The current layout stays in effect; "
            + "get the current segments from the SPM.";
        logger.LogWarning("{Message}", message);
        return new(reason, message);
    }

    NbdError Answer(NbdError error)
    {
        metrics?.Failed(error.ToString());
        refusedAtBytes = error == NbdError.NoSpace ? table.AllocatedBytes : refusedAtBytes;
        return error;
    }

    NbdError Failed(Exception problem)
    {
        logger.LogError(problem, "Volume {Volume}: {Message}", Name, problem.Message);
        // The storage under the LUN is full, so the guest only waits for space. NBD uses the numbers of errno.
        var error = problem.HResult == (int)NbdError.NoSpace ? NbdError.NoSpace : NbdError.Io;
        metrics?.Failed(error.ToString());
        return error;
    }
}
