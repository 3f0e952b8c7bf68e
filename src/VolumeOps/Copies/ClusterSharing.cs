using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Has the file system copy the whole clusters of a disk, so that their data does not pass through this host.</summary>
/// <param name="shared">Receives the byte count of each step.</param>
sealed class ClusterSharing(LayeredImage source, NewRawDisk target, Action<long> shared)
{
    const int Cluster = Qcow2Writer.ClusterBytes;

    readonly List<DiskRun> rest = [];

    /// <summary>The first refusal ends the sharing, so a file system that cannot share is asked only once.</summary>
    bool wasRefused;

    /// <returns>The runs that are left to be read and written.</returns>
    public static async Task<List<DiskRun>> RunAsync(
        IRawDisk source, IRawDisk target, List<DiskRun> runs, Action<long> shared, CancellationToken stop)
    {
        if (source is not RawFileDisk { File: LayeredImage image } || target is not NewRawDisk { MayShare: true, IsBlank: true } disk)
        {
            return runs;
        }
        var sharing = new ClusterSharing(image, disk, shared);
        foreach (var run in runs)
        {
            await sharing.ShareAsync(run, stop);
        }
        return sharing.rest;
    }

    async Task ShareAsync(DiskRun run, CancellationToken stop)
    {
        var (handled, at) = (run.Start, CowSizes.RoundUp(run.Start, Cluster));
        while (!wasRefused && at + Cluster <= run.End)
        {
            stop.ThrowIfCancellationRequested();
            if (ClustersAt(at) is not { } clusters)
            {
                at += Cluster;
            }
            else if (await target.TryShareAsync(at, clusters))
            {
                Leave(handled, at);
                at += clusters.LengthBytes;
                handled = at;
                shared(clusters.LengthBytes);
            }
            else
            {
                wasRefused = true;
            }
        }
        Leave(handled, run.End);
    }

    /// <returns>The stored place of the whole clusters from this offset on; null if the first one is split or misaligned.</returns>
    VolumeSegment? ClustersAt(long offsetBytes)
    {
        var (layer, end) = source.Locate(offsetBytes);
        if (layer?.File is not VolumeImage volume)
        {
            return null;
        }
        var extent = layer.ExtentAt(offsetBytes);
        // Aligned steps never cross a group of the target's ClusterMap.
        var length = Math.Min(end - offsetBytes, VolumeWriter.StepBytes - offsetBytes % VolumeWriter.StepBytes);
        var piece = volume.FirstPiece(extent.Offset!.Value + offsetBytes - extent.Start, length);
        var wholeBytes = piece.LengthBytes - piece.LengthBytes % Cluster;
        return wholeBytes > 0 && piece.DeviceOffsetBytes % Cluster == 0 ? piece with { LengthBytes = wholeBytes } : null;
    }

    void Leave(long start, long end)
    {
        if (start < end)
        {
            rest.Add(new DiskRun(start, end - start, Zero: false));
        }
    }
}
