using Microsoft.Extensions.Logging;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm.Images;

/// <inheritdoc cref="Devices.HostViews.ShortenAsync"/>
delegate Task ShortenOnHost(int host, VolumeLimit limit);

/// <summary>R51: frees the extents beyond the image of a read-only volume, which guests may be reading.</summary>
/// <remarks><code>
/// step                                   after a crash
/// 1  measure the image                   nothing has changed
/// 2  each reader shortens its table      the tables are shorter than the volume, and still cover its image
/// 3  commit                              complete
/// </code></remarks>
sealed class LayerReduction(SpmTerm term, ActivationMaps maps, IVolumeImager imager, ShortenOnHost shorten, ILogger log)
{
    /// <inheritdoc cref="ImageWork.ReduceReadOnlyAsync"/>
    public async Task ReduceAsync(ImageWork work, VolumeInfo volume)
    {
        volume = work.Find(volume.Name);
        if (!await HasSpareExtentsAsync(volume, work.ExtentBytes))
        {
            return;
        }
        var readers = await ReadersAsync(volume);
        // The refcounts alone could cut off the data of a damaged image. The tool checks them against all tables.
        var end = await imager.Content.EndOffsetAsync(work.Layer(volume), CancellationToken.None);
        var bytes = CowSizes.RoundUp(end, work.ExtentBytes);
        if (bytes >= volume.AllocatedBytes)
        {
            return;
        }
        // R9: the hosts stop using the extents before the commit frees them.
        await Task.WhenAll(readers.Select(host => shorten(host, new VolumeLimit(volume.Uuid, bytes))));
        await work.ReduceAsync(volume, bytes);
    }

    /// <inheritdoc cref="ImageWork.TryReduceReadOnlyAsync"/>
    public async Task TryReduceAsync(ImageWork work, VolumeInfo volume)
    {
        try
        {
            await ReduceAsync(work, volume);
        }
        catch (Exception failed) when (failed is Refusal or IOException && work.MayWrite())
        {
            log.Warn($"volume {volume.Name} keeps its unused space until 'spm volume reduce {volume.Name}' succeeds: {failed.Message}");
        }
    }

    /// <summary>Takes a few reads, so that the tool runs only where there is something to free.</summary>
    async Task<bool> HasSpareExtentsAsync(VolumeInfo volume, long extentBytes)
    {
        if (volume.Slot?.Format != VolumeFormat.Cow || volume.AllocatedBytes <= extentBytes)
        {
            return false;
        }
        var image = term.Volumes.View().ImageOf(volume)
            ?? throw Refusal.Unavailable($"volume {volume.Name} is stored on a LUN that the SPM's host cannot see.");
        try
        {
            return (await Qcow2End.FindAsync(image)).EndOffset <= volume.AllocatedBytes - extentBytes;
        }
        catch (Qcow2Refused refused)
        {
            throw Refusal.Damaged($"volume {volume.Name} cannot be reduced: {refused.Message}. See 'spm domain check'.");
        }
    }

    /// <returns>The hosts that have the volume active.</returns>
    /// <exception cref="Refusal">A host may be writing to the volume.</exception>
    async Task<List<int>> ReadersAsync(VolumeInfo volume)
    {
        List<int> readers = [];
        foreach (var user in (await maps.ReadAllAsync()).UsersOf(volume.Tags.Slot!.Value))
        {
            if (user.Use == SlotUse.ReadOnly)
            {
                readers.Add(user.Host);
            }
            else if (user.Use != SlotUse.Working || user.Host != maps.HostId)
            {
                throw Refusal.Conflict($"volume {volume.Name} cannot be reduced: host id {user.Host} may be writing to it.");
            }
        }
        return readers;
    }
}
