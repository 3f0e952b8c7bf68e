namespace OvirtSpm.Storage.Files;

/// <summary>The files of volumes as whoever serves or changes images wants them: each is one segment of a device of its own, open while it is worked on.</summary>
/// <param name="pathOf">Where the file of a volume is.</param>
sealed class FileSpace(IShare share, int sectorSize, Func<string, string> pathOf) : IExtentSpace
{
    /// <summary>A file ends where it was written last, and has to take what comes: its tables, and a disk that becomes larger.</summary>
    const long Room = 1L << 30;

    readonly Lock gate = new();
    readonly Dictionary<string, Opened> open = [];

    public int SectorSize => sectorSize;

    public static FileSpace Of(FileTerm term) => new(
        term.Share, term.Domain.SectorSize, name => Guid.TryParseExact(name, "D", out var uuid) && term.Volumes.File(uuid) is { } file ? file.Path : throw Refusal.NotFound($"volume {name} was deleted meanwhile."));

    /// <summary>Everything that the file of a disk may come to need; more than that is nobody's to write.</summary>
    public static long MostBytes(long capacityBytes) => CowSizes.MaximumBytes(capacityBytes, 1 << 20) + Room;

    /// <summary>The whole file.</summary>
    public static SegmentReply Whole(string volume, long bytes) => new(volume, 0, bytes);

    public VolumeSegment Segment(string volume, SegmentReply segment)
    {
        var data = Find(segment.PvUuid).File.Data;
        // One that is only read has what is there, and no more.
        return new VolumeSegment(data, segment.PvOffsetBytes, Math.Min(segment.LengthBytes, data.SizeBytes));
    }

    public IDisposable Open(string volume) => Open(volume, null, readOnly: true, 0);

    /// <summary>For writing, alone (F2).</summary>
    /// <returns>Null: a program has it open, on whatever host.</returns>
    public IDisposable? TryHold(string volume, long mostBytes)
    {
        var held = Open(volume, null, readOnly: false, mostBytes);
        if (held.File.TryLock())
        {
            return held;
        }
        held.Dispose();
        return null;
    }

    /// <summary>A file that nobody else knows yet.</summary>
    public IDisposable OpenNew(string volume, string path, long mostBytes) => Open(volume, path, readOnly: false, mostBytes);

    /// <summary>Everything that was written to a file is on the disk.</summary>
    public async Task FlushAsync(string volume)
    {
        var file = Find(volume).File;
        await file.WhenWritesReturnedAsync();
        await file.Data.FlushAsync();
    }

    /// <summary>Makes a file that is held end there.</summary>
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

    /// <param name="path">Null: where the volume is. One that is being made is nowhere yet, but open.</param>
    Use Open(string volume, string? path, bool readOnly, long mostBytes)
    {
        lock (gate)
        {
            if (!open.TryGetValue(volume, out var there))
            {
                open[volume] = there = new Opened(share.OpenFile(path ?? pathOf(volume), readOnly, sectorSize, mostBytes), readOnly);
            }
            else if (there.ReadOnly && !readOnly)
            {
                // Whoever reads it reads one moment of it.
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
