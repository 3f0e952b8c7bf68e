using System.Collections.Concurrent;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>Checks whether the file system responds, so that a guest paused on an I/O error can be resumed.</summary>
/// <remarks>
/// Resuming is safe: if another program has locked the file meanwhile, the server rejects the guest's retried writes (F2).
/// </remarks>
sealed class FileProbe(FileDomain domain, Membership membership, FileActivator activator, TimeProvider clock) : IStorageProbe
{
    /// <summary>A guest that fails again within this time after it was resumed is assumed to have lost its file lock.</summary>
    static readonly TimeSpan TooSoon = TimeSpan.FromMinutes(1);

    readonly ConcurrentDictionary<Guid, long> resumedAt = [];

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
        if (resumedAt.TryGetValue(volume.Volume, out var before) && clock.GetElapsedTime(before) < TooSoon)
        {
            return new StorageHealth.Broken("the storage responds, but the guest's I/O still fails: "
                + "this host was disconnected for so long that the server revoked its lock. Restart the guest");
        }
        return new StorageHealth.Healthy();
    }

    public void Resumed(VolumeKey volume) => resumedAt[volume.Volume] = clock.GetTimestamp();

    async Task ReadAsync(ActiveFile there)
    {
        using var file = domain.Share.OpenFile(there.File.Path, readOnly: true, domain.SectorSize, 0);
        if (file.Data.SizeBytes > 0)
        {
            await file.Data.ReadAsync(0, new byte[domain.SectorSize]);
        }
    }
}
