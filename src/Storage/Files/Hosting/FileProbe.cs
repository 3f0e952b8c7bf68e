using System.Collections.Concurrent;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>Whether a volume that is a file may be used again by a guest that met an I/O error: does the file system answer?</summary>
/// <remarks>What the guest sends again is refused by the server if another program has the file by now (F2): nothing else has to be proven.</remarks>
sealed class FileProbe(FileDomain domain, Membership membership, FileActivator activator, TimeProvider clock) : IStorageProbe
{
    /// <summary>A guest whose requests fail again so soon after the storage was found whole has lost the file itself.</summary>
    static readonly TimeSpan TooSoon = TimeSpan.FromMinutes(1);

    readonly ConcurrentDictionary<Guid, long> continued = [];

    public async ValueTask<StorageVerdict> ProbeAsync(VolumeKey volume, CancellationToken stop)
    {
        if (volume.Domain != domain.Uuid || activator.Find(volume.Volume) is not { } there)
        {
            return new StorageVerdict.Broken("its volume is no longer active on this host, so it is not resumed");
        }
        try
        {
            // Whoever asked stops waiting; a server that does not answer keeps the read.
            await ReadAsync(there).WaitAsync(stop);
        }
        catch (IOException failed)
        {
            return new StorageVerdict.Broken(failed.Message);
        }
        if (!membership.IsValid)
        {
            return new StorageVerdict.Broken("this node does not currently hold its host id, so it is not resumed");
        }
        if (continued.TryGetValue(volume.Volume, out var before) && clock.GetElapsedTime(before) < TooSoon)
        {
            return new StorageVerdict.Broken("the storage responds, but the guest's I/O still fails: "
                + "this host was disconnected for so long that the server revoked its lock. Restart the guest");
        }
        continued[volume.Volume] = clock.GetTimestamp();
        return new StorageVerdict.Whole();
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
