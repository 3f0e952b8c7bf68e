using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>The overlay that <c>virsh snapshot-create-as --disk-only</c> creates beside a disk's file.</summary>
/// <remarks>The guest writes to that overlay from then on, so the volume alone holds old data.</remarks>
static class ExternalSnapshot
{
    /// <summary>Whether a file is a qcow2 whose backing file has this name.</summary>
    /// <exception cref="IOException">The storage failed.</exception>
    public static async Task<bool> IsAboveAsync(IImageArea file, string name)
    {
        try
        {
            return Path.GetFileName((await Qcow2Image.OpenAsync(file)).Extensions.BackingFile) == name;
        }
        catch (Qcow2Refused)
        {
            return false;
        }
    }

    /// <summary>The part of an error message that describes the problem and its remedy.</summary>
    public static string Fault(string path) =>
        $"its latest data is in {path}, an external snapshot that is not part of the pool. "
        + $"While the guest runs, merge it with {Advice.MergeExternalSnapshot(guest: null, path)}. Otherwise run "
        + $"{Advice.CommitFile(path)}, remove the file, and give the guest the volume again. Merge any snapshot above that file first";
}
