using OvirtSpm.Linux;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>Finds an <see cref="ExternalSnapshot"/> of a disk on btrfs.</summary>
static class BtrfsOverlay
{
    /// <param name="subvolume">The volume's directory.</param>
    /// <exception cref="Refusal">The volume has an external snapshot.</exception>
    public static async Task RefuseAsync(string subvolume, VolumeNotes volume)
    {
        if (volume.Content != VolumeContent.Disk || !Directory.Exists(subvolume))
        {
            return;
        }
        foreach (var file in new DirectoryInfo(subvolume).EnumerateFiles())
        {
            // Skip the disk itself, whose guest may have written a qcow2 header to it.
            if (file.Name is not (BtrfsPlaces.DiskFile or BtrfsPlaces.NotesFile) && await IsAboveAsync(file.FullName))
            {
                throw Refusal.Conflict($"volume {volume.Name} cannot be used: {ExternalSnapshot.Fault(file.FullName)}. "
                    + "'spm volume create --parent' takes snapshots inside the pool.");
            }
        }
    }

    static async Task<bool> IsAboveAsync(string path)
    {
        try
        {
            using var file = ImageFile.Open(path);
            return await ExternalSnapshot.IsAboveAsync(file, BtrfsPlaces.DiskFile);
        }
        catch (Exception other) when (Defects.IsExpected(other))
        {
            // The file was removed meanwhile, or is not an image.
            return false;
        }
    }
}
