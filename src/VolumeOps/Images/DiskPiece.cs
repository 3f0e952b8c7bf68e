namespace OvirtSpm.VolumeOps.Images;

/// <summary>Reads or writes the data of a piece.</summary>
delegate Task PieceStep(DiskPiece piece);

/// <summary>One run of a piece with its data, which is empty for a zero run.</summary>
readonly record struct PiecePart(DiskRun Run, Memory<byte> Bytes);

/// <summary>The unit of a copy: a few runs of a disk, so that a fragmented disk needs no more requests than a dense one.</summary>
/// <param name="Data">The data runs, one after another. Zero runs take no room in it.</param>
sealed record DiskPiece(IReadOnlyList<DiskRun> Runs, Memory<byte> Data)
{
    public const int MaxBytes = 4 << 20, MaxRuns = 128;

    public long End => Runs[^1].End;

    /// <summary>Groups the runs, and splits long ones, so that no group has more than <paramref name="maxBytes"/> of data.</summary>
    public static IEnumerable<List<DiskRun>> Group(IEnumerable<DiskRun> runs, int maxBytes = MaxBytes)
    {
        var (group, room) = (new List<DiskRun>(), (long)maxBytes);
        foreach (var run in runs)
        {
            for (var at = run.Start; at < run.End;)
            {
                var length = run.Zero ? run.Length : Math.Min(maxBytes, run.End - at);
                if (group.Count == MaxRuns || !run.Zero && length > room)
                {
                    yield return group;
                    (group, room) = ([], maxBytes);
                }
                group.Add(run with { Start = at, Length = length });
                (at, room) = (at + length, run.Zero ? room : room - length);
            }
        }
        if (group.Count > 0)
        {
            yield return group;
        }
    }

    public static long DataBytes(IEnumerable<DiskRun> runs) => runs.Sum(run => run.Zero ? 0 : run.Length);

    /// <summary>Each run with its part of the data.</summary>
    public IEnumerable<PiecePart> Parts()
    {
        var rest = Data;
        foreach (var run in Runs)
        {
            var length = run.Zero ? 0 : (int)run.Length;
            yield return new PiecePart(run, rest[..length]);
            rest = rest[length..];
        }
    }

    public IEnumerable<PiecePart> DataParts() => Parts().Where(part => !part.Run.Zero);

    /// <summary>Reads or writes all data runs concurrently. Even after a failure, it returns only when none is in flight.</summary>
    public Task ForDataAsync(Func<long, Memory<byte>, Task> act) =>
        Task.WhenAll(DataParts().Select(async part => await act(part.Run.Start, part.Bytes)));

    /// <summary>Turns blocks of zeros into zero runs. The remaining data is moved in place, which invalidates this piece.</summary>
    public DiskPiece WithoutZeros(int blockBytes)
    {
        var (runs, kept) = (new List<DiskRun>(), 0);
        foreach (var (run, data) in Parts())
        {
            runs.AddRange(run.Zero ? [run] : []);
            foreach (var (offset, bytes, isZero) in ZeroRuns.Split(data, run.Start, blockBytes))
            {
                runs.Add(new DiskRun(offset, bytes.Length, isZero));
                if (!isZero)
                {
                    bytes.CopyTo(Data[kept..]);
                    kept += bytes.Length;
                }
            }
        }
        return new DiskPiece([.. DiskRuns.Merge(runs)], Data[..kept]);
    }
}
