using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>Checks whether a local volume is readable, so that a guest paused on an I/O error can be resumed.</summary>
/// <param name="pathOf">Returns the path of an active volume, and null for any other.</param>
sealed class LocalProbe(IDiskFiles files, Func<VolumeKey, string?> pathOf) : IStorageProbe
{
    public async ValueTask<StorageHealth> ProbeAsync(VolumeKey volume, CancellationToken stop)
    {
        if (pathOf(volume) is not { } path)
        {
            return new StorageHealth.Broken("its volume is no longer active on this host, so it is not resumed");
        }
        try
        {
            using var file = files.Open(path, readOnly: true, 0);
            await file.Data.ReadAsync(0, new byte[file.Data.SectorSize]).AsTask().WaitAsync(stop);
            return new StorageHealth.Healthy();
        }
        catch (IOException failed)
        {
            return new StorageHealth.Broken(failed.Message);
        }
    }
}
