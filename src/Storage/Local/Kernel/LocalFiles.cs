using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>Disks of this host's own stores, past the page cache.</summary>
sealed class LocalFiles : IDiskFiles
{
    /// <summary>The largest that a file system or a device wants.</summary>
    const int SectorSize = 4096;

    public IOpenFile Open(string path, bool readOnly, long sizeBytes) =>
        path.StartsWith("/dev/", StringComparison.Ordinal) ? VolumeDevice.Open(path, readOnly, SectorSize, sizeBytes) : VolumeFile.Open(path, readOnly, SectorSize, sizeBytes);
}
