namespace OvirtSpm.VolumeOps.Images;

/// <summary>
/// A session in which a client writes a disk in pieces, in any order. The client finishes it after sending every declared byte.
/// </summary>
/// <remarks>
/// Writes are limited to the declared size. An interrupted upload can be resumed while its session lasts. After that, its volume is rolled
/// back like any unfinished creation.
/// </remarks>
sealed partial class Upload(long sizeBytes, TimeSpan idleLimit, TimeProvider clock)
{
    const int ShownGaps = 16;

    readonly DiskSession<IRawDisk> session = new("an upload", idleLimit, clock);
    readonly Lock gate = new();
    readonly Coverage coverage = new(sizeBytes), written = new(sizeBytes);
    IProgress<double> reporter = new Progress<double>();

    public long SizeBytes => sizeBytes;

    public Task Opened => session.Opened;

    public (long ReceivedBytes, IReadOnlyList<(long OffsetBytes, long LengthBytes)> Missing) Progress
    {
        get
        {
            lock (gate)
            {
                return (Math.Max(coverage.CoveredBytes, delegatedBytes), coverage.Missing(ShownGaps));
            }
        }
    }

    /// <summary>
    /// Accepts pieces until the client finishes the upload. On return, the image is complete and flushed, and no write is in flight.
    /// </summary>
    public async Task RunAsync(IRawDisk target, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        reporter = progress;
        try
        {
            await session.RunAsync(target, mayWrite, stop);
        }
        catch when (writer is not null)
        {
            await AwaitReleaseAsync();
            throw;
        }
        if (writer is null)
        {
            await target.CompleteAsync(stop);
        }
    }

    /// <summary>Writes the data and zero runs of a piece. Even after a failure, it returns only when none is in flight.</summary>
    public async Task WriteAsync(DiskPiece piece, CancellationToken stop)
    {
        var zeroing = piece.Runs.Where(run => run.Zero).Select(async run => await ZeroAsync(run.Start, run.Length, stop));
        await Task.WhenAll(zeroing.Append(WriteDataAsync()));

        async Task WriteDataAsync()
        {
            if (piece.Runs.Where(run => !run.Zero).ToList() is [_, ..] runs)
            {
                await WriteAsync(runs, to => to.WriteAsync(piece, stop));
            }
        }
    }

    public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop) =>
        WriteAsync([new(offsetBytes, data.Length, Zero: false)], to => to.WriteAsync(offsetBytes, data, stop));

    public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop) =>
        ChangeAsync([new(offsetBytes, lengthBytes, Zero: true)], async to =>
        {
            List<(long, long)> ranges;
            lock (gate)
            {
                // Zeroing the rest of a blank image would only allocate its tables or fill its holes.
                ranges = to.IsBlank ? written.Within(offsetBytes, lengthBytes) : [(offsetBytes, lengthBytes)];
            }
            foreach (var (offset, length) in ranges)
            {
                await to.ZeroAsync(offset, length, stop);
            }
        });

    public Task FlushAsync(CancellationToken stop) => ChangeAsync([], to => to.FlushAsync(stop));

    /// <exception cref="Refusal">The range exceeds the declared size. Callers can check this before they read the payload.</exception>
    public void Check(long offsetBytes, long lengthBytes)
    {
        if (offsetBytes < 0 || lengthBytes < 0 || offsetBytes > sizeBytes - lengthBytes)
        {
            throw Refusal.OutOfRange(
                $"{lengthBytes} bytes at {offsetBytes} extend outside the declared size of {sizeBytes} bytes " +
                $"({SizeText.Format(sizeBytes)}). None of them were written.");
        }
    }

    /// <exception cref="Refusal">Some ranges have not been received; the message lists them.</exception>
    public void Finish() => session.Finish(() =>
    {
        var (received, missing) = Progress;
        if (missing is not [])
        {
            throw Refusal.Conflict(
                $"{sizeBytes - received} of the declared {sizeBytes} bytes have not been received: " +
                $"{string.Join(", ", missing.Select(gap => $"{gap.LengthBytes} at {gap.OffsetBytes}"))}. " +
                "Send them (including zeros), or cancel the upload.");
        }
    });

    Task WriteAsync(List<DiskRun> runs, Func<IRawDisk, Task> write) => ChangeAsync(runs, to =>
    {
        lock (gate)
        {
            // The ranges are recorded first, because a failed write may have changed them too.
            runs.ForEach(run => written.Add(run.Start, run.Length));
        }
        return write(to);
    });

    Task ChangeAsync(List<DiskRun> runs, Func<IRawDisk, Task> change)
    {
        runs.ForEach(run => Check(run.Start, run.Length));
        return session.UseAsync(async to =>
        {
            lock (gate)
            {
                if (writer is not null)
                {
                    throw IsDelegated();
                }
                hasOwnWrites = true;
                // Until the write succeeds, the range's contents are unknown, even if it was received before.
                runs.ForEach(run => coverage.Remove(run.Start, run.Length));
            }
            await change(to);
            lock (gate)
            {
                runs.ForEach(run => coverage.Add(run.Start, run.Length));
                reporter.Report((double)coverage.CoveredBytes / sizeBytes);
            }
        });
    }
}
