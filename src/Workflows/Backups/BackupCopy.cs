using OvirtSpm.DataPath.Nbd;
using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Copies one NBD export of a backup to a qcow2 file: all of its data, or only the changed blocks.</summary>
static class BackupCopy
{
    /// <summary>Bit 0 of the context <c>qemu:dirty-bitmap</c>.</summary>
    const NbdAllocation Dirty = (NbdAllocation)1;

    /// <param name="openBase">Opens the backup that an increment is based on; it returns null if that is stored elsewhere.</param>
    public static async Task<WrittenBackup> WriteAsync(
        RunningExport source, Func<Task<LayeredDisk?>> openBase, BackupWriter writer, string path, IProgress<double> progress,
        CancellationToken stop)
    {
        var export = source.Disk;
        var (changed, same) = (new List<DiskRun> { new(0, export.SizeBytes, Zero: false) }, new List<DiskRun>());
        if (export.Context is not null)
        {
            await using var bitmap = await source.ConnectAsync(export.Context, stop);
            var bits = await NbdRuns.ReadAsync(bitmap, changed, state => !state.HasFlag(Dirty), stop);
            changed = bits.FindAll(run => !run.Zero);
            same = [.. bits.Where(run => run.Zero).Select(run => run with { Zero = false, Same = true })];
        }
        await using var disk = await source.ConnectAsync(null, stop);
        // Query zero ranges twice. QEMU checks the scratch volume and then the disk, so data that the guest zeroes in between looks like a
        // hole. By the second query, that data is in the scratch volume.
        var first = await NbdRuns.ReadAsync(disk, changed, NbdRuns.IsZero, stop);
        var second = await NbdRuns.ReadAsync(disk, first.Where(run => run.Zero), NbdRuns.IsZero, stop);
        List<DiskRun> runs = [.. first.Where(run => !run.Zero).Concat(second).Concat(same).OrderBy(run => run.Start)];
        using var former = export.Context is not null && second is not [] ? await openBase() : null;
        return await writer.WriteAsync(new(export.SizeBytes, runs, ReadAsync, export.Context is not null, former), path, progress, stop);

        Task ReadAsync(DiskPiece piece) => piece.ForDataAsync(async (at, buffer) =>
        {
            if (await disk.ReadAsync(at, buffer, stop) is not 0 and var error)
            {
                throw new IOException($"QEMU cannot read volume {export.Volume} at {at}: error {error}.");
            }
        });
    }
}
