using OvirtSpm.Coordination;

namespace OvirtSpm.Storage.Local;

/// <summary>Port: local storage whose volumes can share blocks.</summary>
/// <remarks>
/// One process at a time owns a store, until it disposes of it. A new volume is an invisible draft until it is published. Each visible
/// change is atomic, and durable when its call returns. The next owner cleans up after a crash. Calls for different volumes may run
/// concurrently; the caller serializes the changes to one volume.
/// </remarks>
/// <exception cref="Refusal">The request was rejected; the message gives the reason and the remedy.</exception>
/// <exception cref="IOException">The storage failed.</exception>
interface ILocalStore : IAsyncDisposable
{
    /// <summary><c>btrfs</c> or <c>thin</c>.</summary>
    string Kind { get; }

    Guid Uuid { get; }

    /// <summary>The domain's address: a directory, or <c>vg:NAME</c>.</summary>
    string Place { get; }

    /// <summary>The reply to <c>spm domain add-device</c>, which refers the user to the storage's own tool.</summary>
    string HowToAddDevice { get; }

    /// <summary>The directory on another disk that has the copy of the volume list and the outcomes of requests.</summary>
    string KeptFolder { get; }

    StoreSettings Settings { get; }

    Task SetAsync(StoreSettings settings);

    /// <summary>Lists all volumes and templates, including those that are known but not stored here.</summary>
    Task<IReadOnlyList<StoredVolume>> ListAsync();

    /// <summary>Returns one volume with all its details; null if it does not exist.</summary>
    Task<StoredVolume?> FindAsync(Guid volume);

    /// <summary>Registers a template that has not been fetched, replacing any with the same UUID.</summary>
    Task RegisterAsync(VolumeNotes template);

    /// <summary>Rounds a disk size up to the storage's allocation unit.</summary>
    long RoundSize(long sizeBytes) => sizeBytes;

    /// <summary>Creates a draft of a zeroed disk or an empty tree.</summary>
    /// <param name="progress">The progress of preallocation, from 0 to 1.</param>
    Task<IVolumeDraft> CreateAsync(VolumeNotes notes, IProgress<double> progress, CancellationToken stop);

    /// <summary>Creates a draft with the current contents of another volume. If the new disk is larger, the rest reads as zeros.</summary>
    Task<IVolumeDraft> SnapshotAsync(StoredVolume from, VolumeNotes notes);

    /// <summary>Makes an unfetched template readable, so that volumes can be linked to it.</summary>
    /// <returns>The template, with its disk size set.</returns>
    Task<StoredVolume> ReachAsync(StoredVolume template, CancellationToken stop) => throw Refusal.Unsupported(
        $"--now is only for LVM thin domains: in a {Kind} domain a volume shares blocks with its template, which must be on this host. "
            + "Omit it: the template is then fetched first, once for all volumes.");

    /// <summary>Creates a draft of a linked disk, whose unwritten blocks are read from the template.</summary>
    /// <param name="template">The result of <see cref="ReachAsync"/>.</param>
    Task<IVolumeDraft> LinkAsync(StoredVolume template, VolumeNotes notes) => throw new InvalidOperationException("no template was opened");

    /// <summary>
    /// Copies into an unused linked volume the blocks that it still reads from its template. An interrupted call can be repeated.
    /// </summary>
    Task UnlinkAsync(StoredVolume volume, IProgress<double> progress, CancellationToken stop) => throw new InvalidOperationException(
        "this store has no linked volumes");

    /// <summary>Updates a volume's metadata, except for its size.</summary>
    Task NoteAsync(VolumeNotes notes);

    /// <summary>Enlarges a disk, even one that is in use, or changes a tree's quota.</summary>
    Task ResizeAsync(StoredVolume volume, long sizeBytes);

    /// <summary>Removes a volume. Its space may be freed later, in the background.</summary>
    Task RemoveAsync(StoredVolume volume);

    /// <summary>The volume's path on this host while it is attached.</summary>
    string PathOf(StoredVolume volume);

    /// <summary>Makes a volume accessible to programs on this host, even after this process has exited. Idempotent.</summary>
    /// <returns>A file or a block device for a disk, a directory for a tree.</returns>
    Task<string> AttachAsync(StoredVolume volume, bool readOnly);

    /// <summary>Reverses <see cref="AttachAsync"/>.</summary>
    Task DetachAsync(StoredVolume volume);

    /// <returns>What has the volume open, such as "a program (process 4711)"; null if it is unused.</returns>
    Task<string?> FindUserAsync(StoredVolume volume);

    Task<StoreSpace> SpaceAsync();

    /// <summary>Checks the domain and its volumes without changing them.</summary>
    Task<IReadOnlyList<Finding>> CheckAsync();

    /// <summary>Lists, and optionally removes, objects that belong to no volume.</summary>
    Task<IReadOnlyList<GarbageItem>> CollectAsync(bool remove);

    /// <summary>Runs the owner's background maintenance, such as freeing space or growing the pool.</summary>
    Task TendAsync(BackgroundLoops loops, CancellationToken stop);
}

/// <summary>A volume that is not visible yet. Disposing of an unpublished draft deletes it.</summary>
interface IVolumeDraft : IAsyncDisposable
{
    /// <summary>The path to write the contents to: a file or block device of the disk's size, or a directory.</summary>
    string Path { get; }

    /// <summary>For a draft without an origin: whether everything that has not been written reads as zeros.</summary>
    Task<bool> StartsBlankAsync() => Task.FromResult(true);

    /// <summary>Makes the volume visible atomically, replacing any volume with the same UUID.</summary>
    Task<StoredVolume> PublishAsync();

    /// <summary>Maps the data of a disk snapshot, as ordered runs that cover the whole disk.</summary>
    /// <param name="since">An earlier snapshot of the disk, against which unchanged runs are reported; null for none.</param>
    Task<IReadOnlyList<ChangedRun>> RunsAsync(StoredVolume? since);
}

/// <param name="Kind">Whether the run has to be read.</param>
readonly record struct ChangedRun(long Start, long Length, RunKind Kind);

enum RunKind
{
    /// <summary>Known to be zeros.</summary>
    Zero,

    /// <summary>The run may contain data, and has to be read.</summary>
    Data,

    /// <summary>Unchanged since the earlier snapshot.</summary>
    Same,
}

/// <param name="Warnings">Conditions that need an operator's attention.</param>
sealed record StoreSpace(long SizeBytes, long FreeBytes, IReadOnlyList<string> Warnings);
