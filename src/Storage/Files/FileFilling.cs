namespace OvirtSpm.Storage.Files;

/// <summary>Writes the initial contents of a new volume to its unpublished file.</summary>
sealed class FileFilling(FileWork work, IVolumeImager imager, bool isPreallocated)
{
    /// <param name="path">An existing file without data. For a raw volume, it must already have its full size.</param>
    public async Task FillAsync(VolumeSpec wanted, string path, ImageOrigin origin, IProgress<double> progress, CancellationToken stop)
    {
        if (origin is ImageOrigin.Nothing && wanted.Format == VolumeFormat.Raw)
        {
            return; // a new sparse file already reads as zeros
        }
        if (origin is ImageOrigin.Arrival arrival)
        {
            await ReceiveAsync(wanted, path, arrival, stop);
            return;
        }
        var bytes = wanted.Format == VolumeFormat.Raw ? wanted.CapacityBytes : FileSpace.MaxBytes(wanted.CapacityBytes);
        using var open = work.Space.OpenNew(wanted.Name, path, bytes);
        var target = new ImageLayer(
            wanted.Name, wanted.Format, bytes, [FileSpace.Whole(wanted.Name, bytes)], HasParent: origin is ImageOrigin.On)
            { IsBlank = origin is not ImageOrigin.On, CapacityBytes = wanted.CapacityBytes };
        if (wanted.Format == VolumeFormat.Cow && origin is ImageOrigin.On or ImageOrigin.Nothing)
        {
            var parent = origin is ImageOrigin.On { Parent: var below }
                ? new ParentName(below.Name, below.Slot!.Format, wanted.HasSubclusters(work.Rules)) : null;
            await imager.CreateCowAsync(wanted.Name, target.Segments, wanted.CapacityBytes, work.MayWrite, parent);
        }
        // A preallocated file has all of its space already, and an empty image needs no more.
        if (isPreallocated || origin is ImageOrigin.Nothing or ImageOrigin.On { Changes: null })
        {
            await CopyAsync(target, path, origin, progress, stop);
        }
        else
        {
            await work.FillAboveReserveAsync(cancel => CopyAsync(target, path, origin, progress, cancel), stop);
        }
        // The contents must be durable before the rename that publishes them.
        await work.Space.FlushAsync(wanted.Name);
    }

    async Task CopyAsync(ImageLayer target, string path, ImageOrigin origin, IProgress<double> progress, CancellationToken stop)
    {
        switch (origin)
        {
            case ImageOrigin.CopyOf { Chain: var chain }:
                // A write to a shared block needs new space, so a preallocated file on either side keeps its blocks to itself.
                var mayShare = !isPreallocated && chain.All(layer => layer.Slot!.Allocation != VolumeAllocation.Preallocated);
                target = target with { MayShare = mayShare };
                await imager.Content.CopyAsync([.. chain.Select(work.Layer)], target, null, work.MayWrite, progress, stop);
                break;
            case ImageOrigin.On { Changes.Chain: var chain }:
                await ChangeCopy.RunAsync(imager.Content, target, [.. chain.Select(work.Layer)], null, work.MayWrite, progress, stop);
                break;
            case ImageOrigin.FileOf { Source: var file }:
                await imager.Transfer.ImportAsync(file, target, null, work.MayWrite, progress, stop);
                break;
            case ImageOrigin.Sent { Upload: var upload }:
                upload.Target = target with { Path = path };
                await using (var disk = await imager.Transfer.OpenAsync(target, null, work.MayWrite, stop))
                {
                    await upload.RunAsync(disk, work.MayWrite, progress, stop);
                }
                break;
        }
    }

    /// <summary>Copies a moved volume byte for byte, and truncates any space that an LV had beyond the end of the image.</summary>
    async Task ReceiveAsync(VolumeSpec wanted, string path, ImageOrigin.Arrival arrival, CancellationToken stop)
    {
        var bytes = arrival.Volume.AllocatedBytes;
        using var open = work.Space.OpenNew(wanted.Name, path, bytes);
        SegmentReply[] segments = [FileSpace.Whole(wanted.Name, bytes)];
        await work.CopyAboveReserveAsync(cancel => arrival.Fill(segments, cancel), stop);
        var image = new ImageLayer(wanted.Name, wanted.Format, bytes, segments, arrival.Volume.Slot.HasParent);
        // Validate the image, because a guest in the source domain may have written an arbitrary header.
        await imager.Content.AcceptAsync(image, work.Find(arrival.Volume.Slot.Parent), work.MayWrite, stop);
        await work.Space.ResizeAsync(
            wanted.Name, wanted.Format == VolumeFormat.Raw ? wanted.CapacityBytes : CowSizes.RoundUp(await imager.Content.EndOffsetAsync(image, stop), MovedVolume.FileUnitBytes));
        await work.Space.FlushAsync(wanted.Name);
    }
}
