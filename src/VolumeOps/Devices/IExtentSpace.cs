namespace OvirtSpm.VolumeOps.Devices;

/// <summary>Where the bytes of volumes are, for whoever serves or changes them.</summary>
interface IExtentSpace
{
    int SectorSize { get; }

    /// <exception cref="Refusal">This host does not see it.</exception>
    VolumeSegment Segment(string volume, SegmentReply segment);

    /// <summary>Keeps what a volume lies on open for one piece of work.</summary>
    IDisposable? Open(string volume) => null;
}
