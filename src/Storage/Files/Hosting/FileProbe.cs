using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>Checks whether the file system responds, so that a guest paused on an I/O error can be resumed.</summary>
/// <remarks>
/// Resuming is safe: if another program has locked the file meanwhile, the server rejects the guest's retried writes (F2).
/// </remarks>
sealed class FileProbe(FileDomain domain, Membership membership, FileActivator activator) : IStorageProbe
{
    public async ValueTask<StorageHealth> ProbeAsync(VolumeKey volume, CancellationToken stop)
    {
        if (volume.Domain != domain.Uuid || activator.Find(volume.Volume) is not { } there)
        {
            return new StorageHealth.Broken("its volume is no longer active on this host, so it is not resumed");
        }
        try
        {
            // Cancellation only ends the wait; a read from an unresponsive server stays pending.
            await ReadAsync(there).WaitAsync(stop);
        }
        catch (IOException failed)
        {
            return new StorageHealth.Broken(failed.Message);
        }
        if (!membership.IsValid)
        {
            return new StorageHealth.Broken("this node does not currently hold its host id, so it is not resumed");
        }
        return new StorageHealth.Healthy();
    }

    async Task ReadAsync(ActiveFile there)
    {
        using var file = domain.Share.OpenFile(there.File.Path, readOnly: true, domain.SectorSize, 0);
        if (file.Data.SizeBytes > 0)
        {
            await file.Data.ReadAsync(0, new byte[domain.SectorSize]);
        }
    }
}
