using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.DataPath.Nbd.Client;

/// <summary>Reads the exact block status of a QEMU export.</summary>
static class NbdRuns
{
    const int StepBytes = 2047 << 20, InFlight = 16;

    /// <param name="isZero">Selects the states that are reported as <see cref="DiskRun.Zero"/>.</param>
    /// <returns>Runs that cover exactly the given ranges.</returns>
    /// <exception cref="IOException">The connection is gone, or the server has failed.</exception>
    public static async Task<List<DiskRun>> ReadAsync(
        NbdClient client, IEnumerable<DiskRun> ranges, Func<NbdAllocation, bool> isZero, CancellationToken stop)
    {
        List<DiskRun> all = [];
        var steps = DiskPiece.Group(ranges.Select(range => range with { Zero = false }), StepBytes).SelectMany(group => group);
        foreach (var batch in steps.Chunk(InFlight))
        {
            all.AddRange((await Task.WhenAll(batch.Select(StepAsync))).SelectMany(runs => runs));
        }
        return [.. DiskRuns.Merge(all)];

        async Task<List<DiskRun>> StepAsync(DiskRun step)
        {
            List<DiskRun> runs = [];
            for (var at = step.Start; at < step.End;)
            {
                var (error, extents) = await client.StatusAsync(at, (int)(step.End - at), stop);
                if (error != 0 || extents is not [{ LengthBytes: > 0 }, ..])
                {
                    throw new IOException($"QEMU cannot report the block status at {at}: error {error}.");
                }
                foreach (var extent in extents.TakeWhile(_ => at < step.End))
                {
                    runs.Add(new DiskRun(at, Math.Min(extent.LengthBytes, step.End - at), isZero(extent.State)));
                    at = runs[^1].End;
                }
            }
            return runs;
        }
    }

    public static bool IsZero(NbdAllocation state) => state.HasFlag(NbdAllocation.Zero);
}
