using System.Net.Sockets;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Backups;

/// <summary>Copies one NBD export of a backup to a qcow2 file: all of its data, or only the changed blocks.</summary>
static class BackupCopy
{
    const int MapStepBytes = 1 << 30;

    /// <summary>Bit 0 of the context <c>qemu:dirty-bitmap</c>.</summary>
    const NbdAllocation Dirty = (NbdAllocation)1;

    /// <returns>How many bytes were read.</returns>
    public static async Task<long> WriteAsync(BackupExport export, string path, IProgress<double> progress, CancellationToken stop)
    {
        await using var disk = await NbdClient.ConnectAsync(new UnixDomainSocketEndPoint(export.Socket), export.Socket, export.Volume, withMap: true, stop, export.Context);
        if (!disk.HasMap || disk.SizeBytes < export.SizeBytes)
        {
            throw Refusal.Conflict($"the NBD server at {export.Socket} does not export the backup of volume {export.Volume}.");
        }
        bool IsSame(NbdAllocation state) => export.Context is null ? state.HasFlag(NbdAllocation.Zero) : !state.HasFlag(Dirty);
        List<DiskRun> runs = [];
        foreach (var run in await MapAsync(disk, 0, export.SizeBytes, IsSame, stop))
        {
            // Query zero ranges twice. QEMU checks the scratch volume and then the disk, so data that the guest zeroes in between looks
            // like a hole. By the second query, that data is in the scratch volume.
            runs.AddRange(run.Same && export.Context is null ? await MapAsync(disk, run.Start, run.Start + run.Length, IsSame, stop) : [run]);
        }
        var read = 0L;
        await using var file = PrivateFile.Create(path);
        await DifferenceImage.WriteAsync(file, export.SizeBytes, runs, async (at, buffer) =>
        {
            read += await disk.ReadAsync(at, buffer, stop) is not 0 and var error ? throw new IOException($"QEMU cannot read volume {export.Volume} at {at}: error {error}.") : buffer.Length;
        }, progress, stop, isIncrement: export.Context is not null);
        file.Flush(flushToDisk: true);
        return read;
    }

    static async Task<List<DiskRun>> MapAsync(NbdClient disk, long start, long end, Func<NbdAllocation, bool> isSame, CancellationToken stop)
    {
        List<DiskRun> runs = [];
        for (var at = start; at < end;)
        {
            var (error, extents) = await disk.StatusAsync(at, (int)Math.Min(MapStepBytes, end - at), stop);
            if (error != 0 || extents is not [{ LengthBytes: > 0 }, ..])
            {
                throw new IOException($"QEMU cannot report the block status at {at}: error {error}.");
            }
            foreach (var extent in extents.TakeWhile(_ => at < end))
            {
                runs.Add(new DiskRun(at, Math.Min(extent.LengthBytes, end - at), Zero: false, isSame(extent.State)));
                at += runs[^1].Length;
            }
        }
        return runs;
    }
}
