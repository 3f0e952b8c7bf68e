using OvirtSpm.Node.Offline;

namespace OvirtSpm.Workflows.Imports;

/// <summary>Creates a volume from an image. Through a node, the upload runs while the image is still being unpacked.</summary>
/// <param name="place">The domain for an offline import; null to import through a node.</param>
sealed class ImageImport(WorkflowContext context, DomainPlace? place, string? url, bool wait)
{
    public async Task<VolumeReply> RunAsync(StagedImage image, CreateVolumeRequest request, CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var opening = Task.Run(() => image.OpenAsync(ended.Token));
        try
        {
            if (image.IsNeeded)
            {
                // A pool that cannot be reached is reported at the start of the download, not after it.
                await using var reader = place?.OpenReader() ?? context.Connect(url!);
                await reader.AskAsync(new GetDomainRequest(), null, stop);
            }
            if (place is null && await Task.WhenAny(opening, image.Arriving) != opening)
            {
                return await UploadEarlyAsync(request, await image.Arriving, opening, stop);
            }
            var source = await opening;
            await using var pool = place?.OpenTransfer(wait) ?? CommandPorts.OpenRemoteTransfer(context.Connect, url!);
            return await context.WithBarAsync("importing", progress => pool.ImportAsync(request, source, progress, stop));
        }
        catch (Refusal) when (opening.IsCompletedSuccessfully)
        {
            // A file that was truncated meanwhile causes a read error, so report the modification instead.
            (await opening).RequireUnchanged();
            throw;
        }
        finally
        {
            await ended.CancelAsync();
            if (await Task.WhenAny(opening) is { IsCompletedSuccessfully: true })
            {
                (await opening).Dispose();
            }
        }
    }

    async Task<VolumeReply> UploadEarlyAsync(
        CreateVolumeRequest request, ArrivingImage image, Task<ImageSource> opening, CancellationToken stop)
    {
        await using var pool = CommandPorts.OpenRemoteTransfer(context.Connect, url!);
        IProgress<double>? bar = null;
        var importing = pool.ImportAsync(request, image, opening, new Progress<double>(done => bar?.Report(done)), stop);
        // Only one progress bar can be shown, so the upload's bar starts after the image is unpacked.
        return await Task.WhenAny(importing, opening) == importing ? await importing
            : await context.WithBarAsync("importing", progress =>
            {
                bar = progress;
                return importing;
            });
    }
}
