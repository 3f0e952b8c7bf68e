using OvirtSpm.Formats.Foreign;
using OvirtSpm.Node.Offline;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Imports and exports disks directly on the LUN, acting as SPM for the duration of the transfer.</summary>
sealed class OfflineTransfer(ILun lun, OfflinePorts ports, bool wait) : IFileTransfer
{
    readonly LunReader reader = new(lun);

    public async Task<VolumeReply> ImportAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop)
    {
        var view = await reader.ViewAsync();
        VolumeSpec.From(ImageOrigin.Filled(request, new ImageOrigin.FileOf(file)), view.Domain.Uuid, view.Group.ExtentSizeBytes, ports.Choice);
        await using var pool = await OpenAsync(stop);
        return await pool.Pool.ImportVolumeAsync(request, file, progress, stop);
    }

    public async Task ExportAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop)
    {
        var volume = (await reader.ViewAsync()).Find(reference);
        try
        {
            await using var pool = await OpenAsync(stop);
            await pool.Pool.ExportVolumeAsync(volume.Name, path, format, progress, stop);
        }
        catch (Refusal refusal) when (refusal is { Code: RefusalCode.Conflict, Reason: null } && volume.IsUsable)
        {
            throw Refusal.Conflict($"{refusal.Message} If this LUN is a snapshot or belongs to oVirt, add --read-only instead.");
        }
    }

    public ValueTask DisposeAsync()
    {
        lun.Dispose();
        return ValueTask.CompletedTask;
    }

    Task<OfflinePool> OpenAsync(CancellationToken stop) => OfflineStoragePool.LeadAsync(lun, ports, wait, stop);
}
