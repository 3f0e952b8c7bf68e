namespace OvirtSpm.VolumeOps.Devices;

/// <summary>Resolves the segments of volumes to the devices or files that store them.</summary>
interface IExtentSpace
{
    int SectorSize { get; }

    /// <exception cref="Refusal">The segment's device is not visible on this host.</exception>
    VolumeSegment Segment(string volume, SegmentReply segment);

    /// <summary>Keeps a volume's underlying storage open until the result is disposed; null if there is no need to.</summary>
    IDisposable? Open(string volume) => null;

    /// <summary>Maps the data and holes of an open volume; null if the storage does not know them.</summary>
    Task<IReadOnlyList<DiskRun>?> RunsAsync(string volume, long sizeBytes) => Task.FromResult<IReadOnlyList<DiskRun>?>(null);
}
