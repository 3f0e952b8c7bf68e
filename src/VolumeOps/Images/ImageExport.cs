using System.Security.Cryptography;
using System.Text;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Exports, downloads or measures the contents of a volume's chain, while keeping writers out.</summary>
sealed class ImageExport(ImageWork work, IVolumeImager imager, GrowthPolicy policy)
{
    /// <summary>The error for an incremental export, which shared domains do not support.</summary>
    public static Refusal WholeOnly => Refusal.Unsupported(
        "--since requires a domain on local storage. A volume in a shared domain is always exported in full: omit --since. " +
        "While its guest is running, 'spm volume backup --since' copies only the changes.");

    public Task ExportAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) =>
        OnChainAsync(reference, async chain =>
        {
            await imager.Transfer.ExportAsync([.. chain.Select(work.Layer)], path, format, progress, stop);
            return true;
        });

    public Task<MeasureReply> MeasureAsync(string reference, CancellationToken stop) => OnChainAsync(reference, async chain =>
    {
        var needed = await imager.Content.MeasureAsync([.. chain.Select(work.Layer)], VolumeFormat.Cow, stop);
        return SizeRequirement.Of(chain[0].Slot!.CapacityBytes, needed, policy, work.ExtentBytes);
    });

    /// <summary>Serves the download until the client finishes it or the session times out.</summary>
    public Task<VolumeReply> DownloadAsync(string reference, Download download, Func<VolumeInfo, VolumeReply> describe, CancellationToken stop) => download.Since is not null ? throw WholeOnly : OnChainAsync(reference, async chain =>
    {
        download.Chain = [.. chain.Select(work.Layer)];
        await using var disk = await imager.Transfer.OpenAsync(download.Chain, stop);
        download.Version = await VersionAsync([.. chain.Select(layer => work.Find(layer.Name))]);
        await download.RunAsync(disk, disk.SizeBytes, work.MayWrite, stop);
        return describe(chain[0]);
    });

    /// <remarks>The SPM's own changes show in the slots: a merge raises the generation, and a resize the capacity.</remarks>
    async Task<string?> VersionAsync(IReadOnlyList<VolumeInfo> chain) => await work.VersionAsync(chain) is not { } stored ? null
        : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', chain
            .Select(layer => $"{layer.Name} {layer.Slot!.Generation} {layer.Slot.CapacityBytes} {layer.Slot.Format}").Append(stored)))));

    /// <summary>
    /// R10: unless the volume is immutable, an activation map entry keeps writers out, so that the action reads a consistent disk.
    /// </summary>
    async Task<T> OnChainAsync<T>(string reference, Func<IReadOnlyList<VolumeInfo>, Task<T>> act)
    {
        await new ImageDrift(work, imager).BeforeAsync(reference);
        var origin = ImageOrigin.Copy(reference, work);
        await using var kept = await origin.KeepAsync(work);
        origin.Recheck(work);
        var result = await act(origin.Chain);
        // Only this SPM's in-memory locks protect templates and parents, so the result is valid only if the term is still in effect.
        work.Fenced(reference);
        return result;
    }
}
