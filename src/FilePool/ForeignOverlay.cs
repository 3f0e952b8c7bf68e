using OvirtSpm.CommonPool.Devices;
using OvirtSpm.CommonPool.Images;
using OvirtSpm.Contracts;
using OvirtSpm.Volumes.Files;
using OvirtSpm.Volumes.Qcow2;
using OvirtSpm.Volumes.Volume;

namespace OvirtSpm.FilePool;

/// <summary>Finds the overlay that <c>virsh snapshot-create-as --disk-only</c> creates beside a volume.</summary>
/// <remarks>The guest writes to that file from then on, so the volume alone holds old data.</remarks>
static class ForeignOverlay
{
    /// <exception cref="Refusal">The volume has one.</exception>
    public static async Task RefuseAsync(FileStorage storage, FileVolume file)
    {
        if (await FaultAsync(storage, file) is { } fault)
        {
            throw Refusal.Conflict($"volume {file.Info.Name} cannot be used: {fault}.");
        }
    }

    /// <returns>A clause about the volume, with the remedy; null without an overlay, and for a volume that no guest writes.</returns>
    public static async Task<string?> FaultAsync(FileStorage storage, FileVolume file)
    {
        if (file.Info.Slot is not { Role: VolumeRole.Leaf })
        {
            return null;
        }
        var folder = $"{DomainFiles.Images}/{file.Folders[0]}";
        foreach (var entry in (await storage.Share.ListAsync(folder) ?? []).Where(IsForeign))
        {
            if (Path.GetFileName(await BackingFileAsync(storage, $"{folder}/{entry.Name}")) == file.Info.Name)
            {
                return $"its latest data is in {storage.Share.Path}/{folder}/{entry.Name}, an external snapshot that is not part of the "
                    + "pool. Merge that file ('virsh blockcommit --active --pivot', or 'qemu-img commit' while the guest is off), "
                    + "then remove it. 'spm snapshot create' takes snapshots inside the pool";
            }
        }
        return null;
    }

    static bool IsForeign(ImageEntry entry) => entry.Kind == EntryKind.File && !FileCatalogue.IsText(entry)
        && !FileCatalogue.IsUuid(entry.Name) && !entry.Name.EndsWith(FileCatalogue.LeaseSuffix, StringComparison.Ordinal);

    static async Task<string?> BackingFileAsync(FileStorage storage, string path)
    {
        try
        {
            using var open = storage.Share.OpenFile(path, readOnly: true, storage.Description.BlockSize, 0);
            if (open.Data.SizeBytes == 0)
            {
                return null;
            }
            var image = new VolumeImage(new SegmentTable([new VolumeSegment(open.Data, 0, open.Data.SizeBytes)], 0, 0));
            return (await Qcow2Image.OpenAsync(image)).Extensions.BackingFile;
        }
        catch (Exception other) when (other is Qcow2Refused or IOException)
        {
            // Any stray file, or one that was removed meanwhile.
            return null;
        }
    }
}
