using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>Whether a volume of this host's own disks may be used again by a guest that met an I/O error: can it be read?</summary>
/// <param name="pathOf">Of a volume that is active; null of another one.</param>
sealed class LocalProbe(IDiskFiles files, Func<VolumeKey, string?> pathOf) : IStorageProbe
{
    public async ValueTask<StorageVerdict> ProbeAsync(VolumeKey volume, CancellationToken stop)
    {
        if (pathOf(volume) is not { } path)
        {
            return new StorageVerdict.Broken("its volume is no longer active on this host, so it is not resumed");
        }
        try
        {
            using var file = files.Open(path, readOnly: true, 0);
            await file.Data.ReadAsync(0, new byte[file.Data.SectorSize]).AsTask().WaitAsync(stop);
            return new StorageVerdict.Whole();
        }
        catch (IOException failed)
        {
            return new StorageVerdict.Broken(failed.Message);
        }
    }
}
