using System.Collections.Concurrent;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Storage.Local;

/// <summary>Presents each open disk to image operations as a device with a single segment.</summary>
sealed class DiskSpace(IDiskFiles files) : IExtentSpace
{
    readonly ConcurrentDictionary<string, IOpenFile> open = [];
    long count;

    /// <summary>Every disk size is a multiple of this, and every device supports I/O in this unit.</summary>
    public int SectorSize => 4096;

    public VolumeSegment Segment(string volume, SegmentReply segment) => new(open[segment.PvUuid].Data, segment.PvOffsetBytes, segment.LengthBytes);

    public OpenDisk Open(string volume, string path, bool readOnly, long sizeBytes)
    {
        // The key is unique because several snapshots of one volume may be open at once.
        var key = $"{volume}.{Interlocked.Increment(ref count)}";
        open[key] = files.Open(path, readOnly, sizeBytes);
        return new OpenDisk(this, key, new ImageLayer(volume, VolumeFormat.Raw, sizeBytes, [new SegmentReply(key, 0, sizeBytes)], HasParent: false));
    }

    /// <param name="Layer">The disk as the image tools see it.</param>
    internal sealed record OpenDisk(DiskSpace Space, string Key, ImageLayer Layer) : IDisposable
    {
        public IDataDevice Data => Space.open[Key].Data;

        /// <summary>Waits for the disk's writes and makes them durable.</summary>
        public async Task FlushAsync()
        {
            var file = Space.open[Key];
            await file.WhenWritesReturnedAsync();
            await file.Data.FlushAsync();
        }

        public void Dispose()
        {
            if (Space.open.TryRemove(Key, out var file))
            {
                file.Dispose();
            }
        }
    }
}
