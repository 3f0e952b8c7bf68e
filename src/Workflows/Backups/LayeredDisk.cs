using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Reads a chain of backup files as one disk.</summary>
sealed class LayeredDisk : LayeredImage
{
    /// <param name="files">The full backup first.</param>
    public static async Task<LayeredDisk> OpenAsync(IEnumerable<string> files, Func<string, IImageFile> open)
    {
        var disk = new LayeredDisk();
        try
        {
            foreach (var file in files)
            {
                await disk.AddAsync(file, open(file));
            }
            return disk;
        }
        catch
        {
            disk.Dispose();
            throw;
        }
    }

    /// <summary>Adds a file as the new top layer, and takes ownership of it.</summary>
    public Task AddAsync(string name, IImageFile file)
    {
        var layer = new BackupLayer(name, file);
        Layers.Insert(0, layer);
        return layer.LoadAsync(isLowest: Layers.Count == 1);
    }

    /// <summary>Hashes the top file while it is read. Its verification throws the given error if the checksum differs.</summary>
    public void Expect(string sha256, Refusal mismatch) => Layers[0].File = new HashedFile(Layers[0].File, sha256, mismatch);
}
