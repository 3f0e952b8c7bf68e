namespace OvirtSpm.Storage.Local;

/// <summary>Port: opens a store's disks for direct I/O.</summary>
interface IDiskFiles
{
    /// <param name="path">A file or a block device.</param>
    /// <exception cref="IOException">The disk cannot be opened.</exception>
    IOpenFile Open(string path, bool readOnly, long sizeBytes);
}
