using System.Runtime.InteropServices;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Qemu;

/// <summary>Copies what the top layer of a chain reads from the second layer into the top layer.</summary>
/// <remarks>
/// QEMU copies on read, as in its stream job. That job visits every 512 KiB of the virtual size; here the layers' maps select the ranges.
/// </remarks>
sealed class LayerPull(ServedLayers served, IReadOnlyList<ImageLayer> chain, List<DiskRun> needed)
{
    const int StepBytes = 1 << 20, InFlight = 8;

    /// <summary>The ranges that the top layer lacks.</summary>
    public IReadOnlyList<DiskRun> Needed => needed;

    string Failure => $"the content of volume {chain[1].Volume} could not be written into {chain[0].Volume}";

    public static async Task<LayerPull> PlanAsync(ServedLayers served, IReadOnlyList<ImageLayer> chain)
    {
        var (top, pulled) = (await MapAsync(served, chain[0]), await MapAsync(served, chain[1]));
        var needed = pulled.FindAll(IsData);
        // Zeros are needed only where they hide the data of a lower layer. A layer also reads as zeros beyond its end.
        var zeros = pulled.Where(run => run.Zero).Append(new(pulled[^1].End, top[^1].End - pulled[^1].End, Zero: true)).ToList();
        foreach (var layer in zeros.Exists(run => run.Length > 0) ? chain.Skip(2) : [])
        {
            needed.AddRange(Intersect(zeros, (await MapAsync(served, layer)).Where(IsData)).SelectMany(SplitAtClusters));
        }
        return new LayerPull(served, chain, Intersect(needed, top.Where(run => run.Same)));
    }

    /// <param name="top">A writable export of the chain.</param>
    public async Task CopyAsync(NbdClient top, IProgress<double> progress)
    {
        var (done, all) = (0L, DiskPiece.DataBytes(needed));
        foreach (var batch in DiskPiece.Group(needed, StepBytes).SelectMany(group => group).Chunk(InFlight))
        {
            try
            {
                var errors = await Task.WhenAll(batch.Select(run => top.CacheAsync(run.Start, (int)run.Length, CancellationToken.None)));
                if (errors.Max() is not 0 and var error)
                {
                    throw Refusal.Unavailable($"{Failure}: {Marshal.GetPInvokeErrorMessage((int)error)}");
                }
            }
            catch (IOException gone)
            {
                throw Refusal.Unavailable($"{Failure}: {gone.Message}");
            }
            progress.Report((double)(done += DiskPiece.DataBytes(batch)) / all);
        }
    }

    /// <summary>Checks the stored tables before the second layer is dropped, because NBD allows a server to ignore a prefetch.</summary>
    public async Task VerifyAsync()
    {
        if (Intersect(needed, (await MapAsync(served, chain[0])).Where(run => run.Same)) is [var missing, ..])
        {
            throw Refusal.Unavailable($"{Failure}: QEMU did not copy {missing.Length} bytes at {missing.Start}. The disk is unchanged.");
        }
    }

    static bool IsData(DiskRun run) => run is { Zero: false, Same: false };

    /// <summary>QEMU widens a request to whole clusters, and stores all of it as data unless all of it is zeros.</summary>
    static DiskRun[] SplitAtClusters(DiskRun run)
    {
        const int Cluster = Qcow2Writer.ClusterBytes;
        var (first, last) = ((run.Start + Cluster - 1) / Cluster * Cluster, run.End / Cluster * Cluster);
        return first >= last ? [run]
            : [run with { Length = first - run.Start }, new(first, last - first, run.Zero), new(last, run.End - last, run.Zero)];
    }

    static List<DiskRun> Intersect(IEnumerable<DiskRun> runs, IEnumerable<DiskRun> ascending)
    {
        var covered = new Coverage(long.MaxValue);
        foreach (var run in ascending)
        {
            covered.Add(run.Start, run.Length);
        }
        return [.. runs.SelectMany(run => covered.Within(run.Start, run.Length))
            .Select(part => new DiskRun(part.OffsetBytes, part.LengthBytes, Zero: false))];
    }

    /// <returns>The runs of one layer. Those that it reads from its parent are marked as <see cref="DiskRun.Same"/>.</returns>
    static async Task<List<DiskRun>> MapAsync(ServedLayers served, ImageLayer layer)
    {
        if (layer.Format == VolumeFormat.Raw)
        {
            return [.. served.RunsOf(layer) ?? [new(0, layer.SizeBytes, Zero: false)]];
        }
        try
        {
            var extents = await Qcow2Map.ReadAsync(await Qcow2Image.OpenAsync(served.ImageOf(layer))).ToListAsync();
            return [.. DiskRuns.Merge(extents.Select(extent =>
                new DiskRun(extent.Start, extent.Length, extent.Kind == MapKind.Zero, extent.Kind == MapKind.Unallocated)))
                .DefaultIfEmpty()];
        }
        catch (Qcow2Refused refused)
        {
            throw Refusal.Damaged($"the image of volume {layer.Volume} is damaged: {refused.Message}. The disk is unchanged.");
        }
    }
}
