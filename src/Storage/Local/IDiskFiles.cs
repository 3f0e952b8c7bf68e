namespace OvirtSpm.Storage.Local;

/// <summary>Port: opens what a store names as the place of a disk, past the page cache.</summary>
interface IDiskFiles
{
    /// <param name="path">A file or a block device.</param>
    /// <exception cref="IOException">It cannot be opened.</exception>
    IOpenFile Open(string path, bool readOnly, long sizeBytes);
}
