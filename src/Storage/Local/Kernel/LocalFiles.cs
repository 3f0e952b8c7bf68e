using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>Opens the files and devices of local stores for direct I/O.</summary>
sealed class LocalFiles : IDiskFiles
{
    /// <summary>The largest alignment that a file system or device requires.</summary>
    const int SectorSize = 4096;

    public IOpenFile Open(string path, bool readOnly, long sizeBytes) =>
        path.StartsWith("/dev/", StringComparison.Ordinal) ? VolumeDevice.Open(path, readOnly, SectorSize, sizeBytes) : VolumeFile.Open(path, readOnly, SectorSize, sizeBytes);
}
