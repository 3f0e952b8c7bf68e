using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Btrfs;

/// <param name="Problem">Why the volume cannot be used; null if it can.</param>
sealed record BtrfsEntry(VolumeNotes Notes, bool IsThere, string? Problem);

/// <summary>Loads, describes and checks the volumes in a domain's directory.</summary>
/// <param name="boot">This machine's boot id. Activations from other boots are ignored.</param>
sealed class BtrfsTable(BtrfsPlaces places, string boot)
{
    public void Load(ConcurrentDictionary<Guid, BtrfsEntry> into)
    {
        foreach (var known in NotesText.ReadAll(places.Known))
        {
            into[known.Uuid] = new BtrfsEntry(known, false, null);
        }
        foreach (var folder in (string[])[places.Volumes, places.Bases])
        {
            foreach (var place in Directory.EnumerateDirectories(folder).Where(IsVolume))
            {
                var uuid = Guid.Parse(Path.GetFileName(place));
                try
                {
                    into[uuid] = new BtrfsEntry(NotesText.Read<VolumeNotes>($"{place}/{BtrfsPlaces.NotesFile}") with { Uuid = uuid }, true, null);
                }
                catch (IOException bad)
                {
                    var isTree = Directory.Exists($"{place}/{BtrfsPlaces.TreeFolder}");
                    into[uuid] = new BtrfsEntry(new VolumeNotes(uuid, isTree ? VolumeContent.Tree : VolumeContent.Disk, 0) { IsTemplate = folder == places.Bases }, true, bad.Message.TrimEnd('.'));
                }
            }
        }
    }

    public static bool IsVolume(string path) => Guid.TryParseExact(Path.GetFileName(path), "D", out _) && BtrfsCalls.IsSubvolume(path);

    public StoredVolume Describe(BtrfsEntry entry, bool withOwn = false)
    {
        var volume = new StoredVolume(entry.Notes, entry.Notes.ContentBytes) { IsThere = entry.IsThere, Problem = entry.Problem };
        if (!entry.IsThere)
        {
            return volume;
        }
        if (entry.Notes.Content == VolumeContent.Disk)
        {
            try
            {
                var disk = places.PathOf(entry.Notes);
                var status = StatusOf(disk);
                volume = volume with
                {
                    // QEMU can grow the file, as for 'virsh blockresize': a copy of the recorded size would lack its end.
                    Notes = entry.Notes with { SizeBytes = Math.Max(entry.Notes.SizeBytes, (long)status.Size) },
                    AllocatedBytes = (long)status.Blocks * 512,
                    OwnBytes = withOwn ? FileExtents.Read(disk).Where(extent => !extent.IsShared).Sum(extent => extent.Length) : null,
                };
            }
            catch (IOException gone)
            {
                volume = volume with { Problem = volume.Problem ?? gone.Message.TrimEnd('.') };
            }
        }
        return volume with { Use = UseOf(entry.Notes.Uuid) };
    }

    VolumeUse UseOf(Guid volume)
    {
        try
        {
            return File.ReadAllText($"{places.Uses}/{volume}").Split(' ') is [var use, var then] && then == boot ? Enum.Parse<VolumeUse>(use) : VolumeUse.None;
        }
        catch (Exception none) when (none is FileNotFoundException or DirectoryNotFoundException)
        {
            return VolumeUse.None;
        }
    }

    public Finding Check(BtrfsEntry entry)
    {
        var (place, disk) = (places.Place(entry.Notes.Uuid, entry.Notes.IsTemplate), places.PathOf(entry.Notes));
        var problem = entry.Problem
            ?? (entry.Notes.IsTemplate && !BtrfsCalls.IsReadOnly(place) ? "the template is writable" : null)
            ?? (entry.Notes.Content == VolumeContent.Tree ? Directory.Exists(disk) ? null : $"{disk} does not exist"
                : !File.Exists(disk) ? $"{disk} does not exist"
                : new FileInfo(disk).Length is var length && length < entry.Notes.SizeBytes
                    ? $"its file has {length} bytes, not {entry.Notes.SizeBytes}"
                : BtrfsCalls.IsWrittenInPlace(disk) ? null
                    : "its file is copy-on-write, so it has checksums that guest writes can invalidate");
        return new Finding(problem is null, "volume", problem is null ? entry.Notes.Name : $"{entry.Notes.Name}: {problem}");
    }

    static unsafe FileStatus StatusOf(string path)
    {
        FileStatus status;
        return Libc.statx(Libc.AT_FDCWD, path, Libc.AT_SYMLINK_NOFOLLOW, Libc.STATX_BASIC_STATS, &status) == 0 ? status
            : throw new IOException($"{path}: {Errno.Text(Marshal.GetLastPInvokeError())}.");
    }

    public static void WriteNotes(string place, VolumeNotes notes)
    {
        if (notes.IsTemplate && BtrfsCalls.IsReadOnly(place))
        {
            // The template is writable only while its metadata is updated. After a crash here, the next owner makes it read-only again.
            BtrfsCalls.SetReadOnly(place, false);
            NotesText.Write($"{place}/{BtrfsPlaces.NotesFile}", notes);
            BtrfsCalls.SetReadOnly(place, true);
            return;
        }
        NotesText.Write($"{place}/{BtrfsPlaces.NotesFile}", notes);
    }
}
