using System.Collections.Concurrent;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Storage.Local;

/// <summary>Disks as whoever fills or reads images wants them: each is one segment of a device of its own, open while it is worked on.</summary>
sealed class DiskSpace(IDiskFiles files) : IExtentSpace
{
    readonly ConcurrentDictionary<string, IOpenFile> open = [];
    long count;

    /// <summary>Every disk here has whole blocks of it, and every device takes it.</summary>
    public int SectorSize => 4096;

    public VolumeSegment Segment(string volume, SegmentReply segment) => new(open[segment.PvUuid].Data, segment.PvOffsetBytes, segment.LengthBytes);

    public OpenDisk Open(string volume, string path, bool readOnly, long sizeBytes)
    {
        // Of one volume several states may be read at a time.
        var key = $"{volume}.{Interlocked.Increment(ref count)}";
        open[key] = files.Open(path, readOnly, sizeBytes);
        return new OpenDisk(this, key, new ImageLayer(volume, VolumeFormat.Raw, sizeBytes, [new SegmentReply(key, 0, sizeBytes)], HasParent: false));
    }

    /// <param name="Layer">For the tools that work on images.</param>
    internal sealed record OpenDisk(DiskSpace Space, string Key, ImageLayer Layer) : IDisposable
    {
        public IDataDevice Data => Space.open[Key].Data;

        /// <summary>Everything that was written is on the disk.</summary>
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
