using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using OvirtSpm.Coordination;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>A domain on btrfs: each volume is a subvolume, so that snapshots, limits and removal are the same for disks and trees.</summary>
/// <remarks>
/// A volume is published by a rename, which keeps the subvolume's UUID and parent UUID, so <c>btrfs subvolume list</c> shows its origin.
/// </remarks>
sealed class BtrfsStore : ILocalStore
{
    /// <summary>Metadata is assumed unable to grow with less unallocated space than this, or than a fifth of a small disk.</summary>
    const long MinUnallocatedBytes = 1L << 30;

    readonly BtrfsPlaces places;
    readonly StoreLock? owner;
    readonly KeptVolumes kept;
    readonly string boot;
    readonly BtrfsTrash trash;
    readonly BtrfsTable table;
    readonly ConcurrentDictionary<Guid, BtrfsEntry> entries = [];
    BtrfsDomainNotes notes;

    BtrfsStore(BtrfsPlaces places, BtrfsDomainNotes notes, StoreLock? owner, KeptVolumes kept)
    {
        (this.places, this.notes, this.owner, this.kept) = (places, notes, owner, kept);
        boot = $"{BootId.Read()}";
        trash = new BtrfsTrash(places.Gone);
        table = new BtrfsTable(places, boot);
    }

    public string Kind => "btrfs";

    public Guid Uuid => notes.Uuid;

    public string Place => places.Root;

    public string HowToAddDevice => $"add devices to a btrfs file system directly: 'btrfs device add DEVICE {Shell.Word(Place)}'.";

    public string KeptFolder => kept.Folder;

    public StoreSettings Settings => notes.Settings;

    /// <summary>Opens the store for reading, without taking the owner's lock.</summary>
    public static BtrfsStore Read(string path, string? kept = null)
    {
        var places = new BtrfsPlaces(path);
        var notes = NotesOf(places);
        return new BtrfsStore(places, notes, null, new KeptVolumes(notes.Uuid, kept));
    }

    /// <summary>Opens the store as its owner, and cleans up after any crash.</summary>
    /// <param name="node">The owning node's address; null for a command that runs without a node.</param>
    public static async Task<BtrfsStore> OpenAsync(string path, string? node, CancellationToken stop, string? kept = null)
    {
        var places = new BtrfsPlaces(path);
        NotesOf(places);
        var owner = await StoreLock.TakeAsync($"{places.Own}/lock", path, node, stop);
        try
        {
            var notes = NotesOf(places);
            var store = new BtrfsStore(places, notes, owner, new KeptVolumes(notes.Uuid, kept));
            await Task.Run(store.Tidy, stop);
            store.table.Load(store.entries);
            return store;
        }
        catch
        {
            owner.Dispose();
            throw;
        }
    }

    public Task SetAsync(StoreSettings settings) => Task.Run(() =>
    {
        var next = notes.With(settings);
        NotesText.Write(places.Domain, next);
        notes = next;
    });

    public Task<IReadOnlyList<StoredVolume>> ListAsync() => Task.Run<IReadOnlyList<StoredVolume>>(() =>
        [.. Entries().Values.OrderBy(entry => entry.Notes.Created).ThenBy(entry => entry.Notes.Uuid).Select(entry => table.Describe(entry))]);

    public Task<StoredVolume?> FindAsync(Guid volume) => Task.Run(() => Entries().TryGetValue(volume, out var entry) ? table.Describe(entry, withOwn: true) : null);

    public Task RegisterAsync(VolumeNotes template) => Task.Run(() =>
    {
        NotesText.Write(places.KnownOf(template.Uuid), template);
        entries[template.Uuid] = new BtrfsEntry(template, false, null);
        kept.Keep(template);
    });

    public Task<IVolumeDraft> CreateAsync(VolumeNotes wanted, IProgress<double> progress, CancellationToken stop) =>
        DraftAsync(wanted, draft =>
    {
        BtrfsCalls.Create(draft);
        // A tree is private, because its setuid programs would make any local user root. A disk must be reachable by QEMU, which may run as
        // another user.
        File.SetUnixFileMode(draft, wanted.Content == VolumeContent.Tree ? OwnersOnly : OwnersOnly | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute);
        if (wanted.Content == VolumeContent.Tree)
        {
            Directory.CreateDirectory($"{draft}/{BtrfsPlaces.TreeFolder}", TreeMode);
            return;
        }
        // Disable copy-on-write: it fragments the disk, and its checksums break if a guest changes a buffer during a write.
        BtrfsCalls.WriteInPlace(draft);
        using var created = PrivateFile.CreateNew($"{draft}/{BtrfsPlaces.DiskFile}");
        var disk = created.SafeFileHandle;
        File.SetUnixFileMode(disk, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite);
        RandomAccess.SetLength(disk, wanted.SizeBytes);
        if (wanted.IsWhole)
        {
            DiskSteps.Preallocate((int)disk.DangerousGetHandle(), wanted.SizeBytes, progress, stop);
        }
    });

    public async Task<IVolumeDraft> SnapshotAsync(StoredVolume from, VolumeNotes wanted)
    {
        var place = places.Place(from.Uuid, from.Notes.IsTemplate);
        await BtrfsOverlay.RefuseAsync(place, from.Notes);
        return await DraftAsync(wanted with { ContentBytes = from.Notes.ContentBytes }, draft =>
        {
            BtrfsCalls.Snapshot(place, draft);
            if (wanted.Content == VolumeContent.Disk && wanted.SizeBytes != from.Notes.SizeBytes)
            {
                DiskSteps.SetLength($"{draft}/{BtrfsPlaces.DiskFile}", wanted.SizeBytes);
            }
        });
    }

    public Task NoteAsync(VolumeNotes changed) => Task.Run(() =>
    {
        var entry = Owned(changed.Uuid);
        if (!entry.IsThere)
        {
            NotesText.Write(places.KnownOf(changed.Uuid), changed);
        }
        else
        {
            BtrfsTable.WriteNotes(places.Place(changed.Uuid, changed.IsTemplate), changed);
        }
        entries[changed.Uuid] = entry with { Notes = changed };
        kept.Keep(changed);
    });

    public Task ResizeAsync(StoredVolume volume, long sizeBytes) => Task.Run(() =>
    {
        var (entry, place) = (Owned(volume.Uuid), places.Place(volume.Uuid, isTemplate: false));
        var changed = entry.Notes with { SizeBytes = sizeBytes };
        if (changed.Content == VolumeContent.Tree)
        {
            BtrfsCalls.Limit(place, changed.ContentBytes + sizeBytes);
        }
        else
        {
            // Grow the file first, so that the recorded size never exceeds it.
            DiskSteps.SetLength($"{place}/{BtrfsPlaces.DiskFile}", sizeBytes);
        }
        BtrfsTable.WriteNotes(place, changed);
        entries[volume.Uuid] = entry with { Notes = changed };
        kept.Keep(changed);
    });

    public Task RemoveAsync(StoredVolume volume) => Task.Run(() =>
    {
        var entry = Owned(volume.Uuid);
        File.Delete($"{places.Uses}/{volume.Uuid}");
        if (entry.IsThere)
        {
            MoveToTrash(places.Place(volume.Uuid, entry.Notes.IsTemplate));
        }
        File.Delete(places.KnownOf(volume.Uuid));
        entries.TryRemove(volume.Uuid, out _);
        kept.Forget(volume.Uuid);
    });

    public string PathOf(StoredVolume volume) => places.PathOf(volume.Notes);

    public Task<string> AttachAsync(StoredVolume volume, bool readOnly) => Task.Run(async () =>
    {
        await BtrfsOverlay.RefuseAsync(places.Place(volume.Uuid, volume.Notes.IsTemplate), volume.Notes);
        if (LocalHomes.Of(Settings, volume.Notes) is { } home)
        {
            Directory.CreateDirectory(home);
        }
        File.WriteAllText($"{places.Uses}/{volume.Uuid}", $"{(readOnly ? VolumeUse.Read : VolumeUse.Write)} {boot}");
        return places.PathOf(volume.Notes);
    });

    public Task DetachAsync(StoredVolume volume) => Task.Run(() => File.Delete($"{places.Uses}/{volume.Uuid}"));

    public Task<string?> FindUserAsync(StoredVolume volume) => Task.Run(() => !volume.IsThere ? null : volume.Notes.Content == VolumeContent.Tree
        ? TreeUsers.Find(places.PathOf(volume.Notes))
        // A template is read-only, so its file cannot be opened for the lock test.
        : volume.Notes.IsTemplate ? null : DiskUser(places.PathOf(volume.Notes)));

    public Task<StoreSpace> SpaceAsync() => Task.Run(() =>
    {
        var (drive, spaces) = (new DriveInfo(places.Root), BtrfsCalls.Spaces(places.Root));
        var total = spaces.Where(space => space.IsMetadata).Sum(space => space.TotalBytes);
        var used = spaces.Sum(space => space.IsReserve ? space.TotalBytes : space.IsMetadata ? space.UsedBytes : 0);
        var isMetadataNearlyFull = used * 100 >= total * 80;
        bool LacksUnallocatedSpace() =>
            drive.TotalSize - spaces.Sum(space => space.RawBytes) < Math.Min(MinUnallocatedBytes, drive.TotalSize / 5);
        string[] warnings = isMetadataNearlyFull && LacksUnallocatedSpace()
            ? [$"{places.Root} has used {SizeText.Format(used)} of {SizeText.Format(total)} for metadata and cannot allocate more, "
                + $"although {SizeText.Format(drive.AvailableFreeSpace)} is free for data: run 'btrfs balance start -dusage=20 "
                + $"{Shell.Word(places.Root)}' before it fills up. If the balance runs out of space, delete volumes first"] : [];
        return new StoreSpace(drive.TotalSize, drive.AvailableFreeSpace, warnings);
    });

    public Task<IReadOnlyList<Finding>> CheckAsync() => Task.Run<IReadOnlyList<Finding>>(() =>
        [new Finding(true, "domain", $"{Uuid}, version {notes.Version}"), .. Entries().Values.Where(entry => entry.IsThere).Select(table.Check)]);

    public Task<IReadOnlyList<GarbageItem>> CollectAsync(bool remove) => Task.Run<IReadOnlyList<GarbageItem>>(() =>
    [
        .. ((string[])[places.Bases, places.Volumes]).SelectMany(Directory.EnumerateFileSystemEntries).Where(path => !BtrfsTable.IsVolume(path)).Select(path =>
        {
            var found = new GarbageItem("volume", path, Guid.TryParseExact(Path.GetFileName(path), "D", out _)
                ? "a plain directory or file where a subvolume is expected"
                : "its name is not a volume uuid",
                "remove it and its contents");
            if (!remove)
            {
                return found;
            }
            MoveToTrash(path);
            return found with { Outcome = "removed", Collected = true };
        }),
    ]);

    public Task TendAsync(BackgroundLoops loops, CancellationToken stop) => trash.RunAsync(loops, stop);

    public async ValueTask DisposeAsync()
    {
        using (owner)
        {
            // Without a node nothing else frees the space of what a command has deleted. The next owner retries what fails.
            await (owner is null ? Task.CompletedTask : trash.EmptyAsync()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Publishes a draft with one atomic, durable rename.</summary>
    internal StoredVolume Publish(string draft, VolumeNotes wanted)
    {
        var place = places.Place(wanted.Uuid, wanted.IsTemplate);
        var before = entries.GetValueOrDefault(wanted.Uuid);
        if (Directory.Exists(place))
        {
            DiskSteps.Exchange(draft, place);
            MoveToTrash(draft);
        }
        else
        {
            DiskSteps.Move(draft, place);
            if (before is { IsThere: true })
            {
                // The volume has become a template; remove its old subvolume.
                MoveToTrash(places.Place(wanted.Uuid, !wanted.IsTemplate));
            }
        }
        if (wanted.IsTemplate)
        {
            BtrfsCalls.SetReadOnly(place, true);
        }
        if (before is { IsThere: false } && wanted.From is null)
        {
            File.Delete(places.KnownOf(wanted.Uuid));
        }
        entries[wanted.Uuid] = new BtrfsEntry(wanted, true, null);
        kept.Keep(wanted);
        return table.Describe(entries[wanted.Uuid]);
    }

    const UnixFileMode OwnersOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    const UnixFileMode TreeMode = OwnersOnly | UnixFileMode.GroupRead | UnixFileMode.GroupExecute | UnixFileMode.OtherRead | UnixFileMode.OtherExecute;

    static BtrfsDomainNotes NotesOf(BtrfsPlaces places) => NotesText.Read<BtrfsDomainNotes>(places.Domain) is var notes && notes.Version > BtrfsDomainNotes.CurrentVersion
        ? throw Refusal.Unsupported(
            $"{places.Root} was created by a later version of this program (format {notes.Version}): use that version.") : notes;

    async Task<IVolumeDraft> DraftAsync(VolumeNotes wanted, Action<string> make)
    {
        var draft = new BtrfsDraft(this, $"{places.Drafts}/{wanted.Uuid}", wanted, () => trash.Wake());
        try
        {
            await Task.Run(() =>
            {
                make(draft.Place);
                if (wanted.Content == VolumeContent.Tree && !wanted.IsTemplate && wanted.SizeBytes > 0)
                {
                    BtrfsCalls.Limit(draft.Place, wanted.ContentBytes + wanted.SizeBytes);
                }
            });
            return draft;
        }
        catch
        {
            await draft.DisposeAsync();
            throw;
        }
    }

    IReadOnlyDictionary<Guid, BtrfsEntry> Entries()
    {
        if (owner is not null)
        {
            return entries;
        }
        var read = new ConcurrentDictionary<Guid, BtrfsEntry>();
        table.Load(read);
        return read;
    }

    BtrfsEntry Owned(Guid volume) => owner is null ? throw new InvalidOperationException("only the owner of a store can change it")
        : entries.GetValueOrDefault(volume) ?? throw Refusal.NotFound($"volume {volume} was deleted meanwhile.");

    /// <summary>
    /// Recovers from a crash: removes drafts and the activations of earlier boots, makes templates read-only, and removes volumes that have
    /// become templates.
    /// </summary>
    void Tidy()
    {
        foreach (var folder in places.Folders.Where(folder => !Directory.Exists(folder)))
        {
            Directory.CreateDirectory(folder);
        }
        foreach (var draft in Directory.EnumerateFileSystemEntries(places.Drafts))
        {
            MoveToTrash(draft);
        }
        foreach (var place in Directory.EnumerateDirectories(places.Bases).Where(BtrfsTable.IsVolume))
        {
            if (!BtrfsCalls.IsReadOnly(place))
            {
                BtrfsCalls.SetReadOnly(place, true);
            }
            if (Directory.Exists($"{places.Volumes}/{Path.GetFileName(place)}"))
            {
                MoveToTrash($"{places.Volumes}/{Path.GetFileName(place)}");
            }
        }
        foreach (var use in Directory.EnumerateFiles(places.Uses).Where(use => !File.ReadAllText(use).EndsWith(boot, StringComparison.Ordinal)))
        {
            File.Delete(use);
        }
    }

    /// <summary>Moves the path to the trash atomically; its space is freed in the background.</summary>
    void MoveToTrash(string path)
    {
        if (BtrfsCalls.IsSubvolume(path) && BtrfsCalls.IsReadOnly(path))
        {
            BtrfsCalls.SetReadOnly(path, false);
        }
        DiskSteps.Move(path, $"{places.Gone}/{Path.GetFileName(path)}.{Guid.NewGuid():n}");
        trash.Wake();
    }

    /// <summary>F2: detects QEMU and its tools by the locks that they hold on an open image.</summary>
    static string? DiskUser(string disk)
    {
        if (!File.Exists(disk))
        {
            return null;
        }
        using var file = File.OpenHandle(disk, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        return ImageLocks.TryTakeAll(file) ? null : "a program that has its file open";
    }
}
