using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Volume;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Node.Offline;

/// <summary>A disk as it is stored at one moment.</summary>
/// <param name="Stamp">A fingerprint of the disk, compared between two reads to detect changes.</param>
sealed record StoredDisk(IExtentSpace Space, IReadOnlyList<ImageLayer> Chain, string Stamp)
{
    /// <summary>The hosts on which the disk is recorded as active.</summary>
    public IReadOnlyList<string> ActiveOn { get; init; } = [];

    /// <inheritdoc cref="RescueChain.Warning"/>
    public string? Warning { get; init; }

    /// <summary>The fields of a slot that a merge or resize changes.</summary>
    public static string StampOf(VolumeInfo volume) => $"{volume.Name} {volume.Slot?.Generation} {volume.Slot?.CapacityBytes}";
}

/// <summary>
/// Exports a disk without a lease or lock, and so without writing to its domain, which may be a clone or belong to oVirt.
/// </summary>
/// <remarks>Nothing keeps a guest from writing meanwhile, so the export fails if the disk changed while it was being read.</remarks>
sealed record RescueExport(string Volume, string File, DiskFormat Format, IProgress<double> Progress)
{
    public async Task RunAsync(Func<Task<StoredDisk>> read, OfflinePorts ports, CancellationToken stop)
    {
        var disk = await read();
        await ports.Imager(disk.Space).Transfer.ExportAsync(disk.Chain, File, Format, Progress, stop);
        if ((await read()).Stamp != disk.Stamp)
        {
            throw Changed();
        }
        if (disk.Warning is { } warning)
        {
            ports.Report($"warning: {warning}");
        }
        if (disk.ActiveOn is not [])
        {
            ports.Report(
                $"warning: '{Volume}' is marked as active on {string.Join(", ", disk.ActiveOn)}, so the export is crash-consistent: "
                + "it lacks what the guest had not flushed");
        }
    }

    public Refusal Changed() => Refusal.Conflict(
        $"'{Volume}' was not exported, because it is in use or changed while it was being read. "
        + "Stop its guest, or use 'spm volume backup'.");
}
