using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>R51: stops mapping the end of a read-only volume, so that the SPM can free it.</summary>
sealed class TableShortening(PoolDomain domain, ActiveVolumes active)
{
    /// <returns>Whether this host maps nothing beyond the limit. A writable table, and one that the image needs, are kept.</returns>
    public async Task<bool> ShortenAsync(VolumeLimit limit)
    {
        domain.Devices.RequirePaths(domain.Latest, $"{limit.Volume}", $"volume {limit.Volume} cannot be measured");
        using var turn = await active.Changing.EnterAsync();
        try
        {
            if (active.Find(limit.Volume) is not { ReadOnly: true, Export.IsClosed: false } there)
            {
                return false;
            }
            var live = there.Export.Table;
            if (live.AllocatedBytes <= limit.Bytes)
            {
                return true;
            }
            // A delayed request may predate a merge into the volume, so the SPM's measurement is not trusted.
            if ((await Qcow2End.FindAsync(new VolumeImage(live))).EndOffset > limit.Bytes)
            {
                return false;
            }
            return await there.Export.RelocateAsync(new SegmentTable(live.Locate(0, limit.Bytes), live.Epoch, live.Seqno));
        }
        catch (Exception unusable) when (unusable is Qcow2Refused or ArgumentException)
        {
            return false;
        }
    }
}
