namespace OvirtSpm.Storage.Files;

/// <summary>
/// Presents each volume file to image operations as a device with a single segment. A file stays open while it is in use.
/// </summary>
/// <param name="pathOf">Maps a volume name to the path of its file.</param>
sealed class FileSpace(IShare share, int sectorSize, Func<string, string> pathOf) : IExtentSpace
{
    /// <summary>Extra room for a file to grow into, for qcow2 tables and resizes.</summary>
    const long Room = 1L << 30;

    readonly Lock gate = new();
    readonly Dictionary<string, Opened> open = [];

    public int SectorSize => sectorSize;

    public static FileSpace Of(FileTerm term) => new(
        term.Share, term.Domain.SectorSize, name => Guid.TryParseExact(name, "D", out var uuid) && term.Volumes.File(uuid) is { } file ? file.Path : throw Refusal.NotFound($"volume {name} was deleted meanwhile."));

    /// <summary>The size limit for writes to the file of a disk with this capacity.</summary>
    public static long MaxBytes(long capacityBytes) => CowSizes.MaximumBytes(capacityBytes, 1 << 20) + Room;

    /// <summary>A segment that covers the whole file.</summary>
    public static SegmentReply Whole(string volume, long bytes) => new(volume, 0, bytes);

    public VolumeSegment Segment(string volume, SegmentReply segment)
    {
        var data = Find(segment.PvUuid).File.Data;
        // A file that is opened read-only ends at its current length.
        return new VolumeSegment(data, segment.PvOffsetBytes, Math.Min(segment.LengthBytes, data.SizeBytes));
    }

    public IDisposable Open(string volume) => Open(volume, null, readOnly: true, 0);

    /// <summary>Opens the file for writing and locks it exclusively (F2).</summary>
    /// <returns>Null if a program on any host has the file locked.</returns>
    public IDisposable? TryHold(string volume, long maxBytes)
    {
        var held = Open(volume, null, readOnly: false, maxBytes);
        if (held.File.TryLock())
        {
            return held;
        }
        held.Dispose();
        return null;
    }

    /// <summary>Opens an unpublished file, which needs no lock.</summary>
    public IDisposable OpenNew(string volume, string path, long maxBytes) => Open(volume, path, readOnly: false, maxBytes);

    /// <summary>Waits for the file's writes and makes them durable.</summary>
    public async Task FlushAsync(string volume)
    {
        var file = Find(volume).File;
        await file.WhenWritesReturnedAsync();
        await file.Data.FlushAsync();
    }

    public async Task<IReadOnlyList<DiskRun>?> RunsAsync(string volume, long sizeBytes)
    {
        try
        {
            return DiskRuns.Around(await Find(volume).File.DataAsync(), sizeBytes);
        }
        catch (IOException)
        {
            // The whole file is read instead, which reports any real failure.
            return null;
        }
    }

    /// <inheritdoc cref="IOpenFile.VersionAsync"/>
    public async Task<string?> VersionAsync(string volume)
    {
        using var use = Open(volume, null, readOnly: true, 0);
        return await use.File.VersionAsync();
    }

    /// <summary>Sets the length of a file that is open for writing.</summary>
    public Task ResizeAsync(string volume, long sizeBytes) => Find(volume).File.ResizeAsync(sizeBytes);

    /// <summary>Completes when every write that was issued to these files has returned.</summary>
    public Task WhenWritesReturnedAsync()
    {
        lock (gate)
        {
            return Task.WhenAll(open.Values.Select(one => one.File.WhenWritesReturnedAsync()));
        }
    }

    Opened Find(string volume)
    {
        lock (gate)
        {
            return open.GetValueOrDefault(volume) ?? throw new InvalidOperationException($"the file of volume {volume} is not open");
        }
    }

    /// <param name="path">The path of an unpublished file; null to look it up, unless the file is already open.</param>
    Use Open(string volume, string? path, bool readOnly, long maxBytes)
    {
        lock (gate)
        {
            if (!open.TryGetValue(volume, out var there))
            {
                open[volume] = there = new Opened(share.OpenFile(path ?? pathOf(volume), readOnly, sectorSize, maxBytes), readOnly);
            }
            else if (there.ReadOnly && !readOnly)
            {
                // A reader must see a consistent image.
                throw Refusal.Conflict($"volume {volume} is being read on the SPM's host; try again when that is done.");
            }
            there.Users++;
            return new Use(this, volume, there.File);
        }
    }

    void Close(string volume)
    {
        lock (gate)
        {
            if (open.TryGetValue(volume, out var there) && --there.Users == 0)
            {
                open.Remove(volume);
                there.File.Dispose();
            }
        }
    }

    sealed record Opened(IOpenFile File, bool ReadOnly)
    {
        public int Users { get; set; }
    }

    sealed class Use(FileSpace space, string volume, IOpenFile file) : IDisposable
    {
        int isOver;

        public IOpenFile File => file;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref isOver, 1) == 0)
            {
                space.Close(volume);
            }
        }
    }
}
