namespace OvirtSpm.Storage.Local;

/// <summary>Port: a place on this host whose volumes share blocks.</summary>
/// <remarks>
/// One process owns it at a time, until it is disposed. What is made is a draft that nobody sees until it is published; each change of what is
/// seen is one atomic step, and durable when its call returns. What a crash left is tidied up when the next owner opens the store.
/// Different volumes may be worked on at the same time; of one volume the caller changes one thing at a time.
/// </remarks>
/// <exception cref="Refusal">What failed, why, and what to do.</exception>
/// <exception cref="IOException">The storage failed.</exception>
interface ILocalStore : IAsyncDisposable
{
    /// <summary><c>btrfs</c> or <c>thin</c>.</summary>
    string Kind { get; }

    Guid Uuid { get; }

    /// <summary>As people name it: a directory, or <c>vg:NAME</c>.</summary>
    string Place { get; }

    /// <summary>The reply to <c>spm domain add-device</c>: the storage's own tool does that.</summary>
    string HowToAddDevice { get; }

    StoreSettings Settings { get; }

    Task SetAsync(StoreSettings settings);

    /// <summary>Everything that is there or known, templates included.</summary>
    Task<IReadOnlyList<StoredVolume>> ListAsync();

    /// <summary>One of them, with all that can be found out about it; null when there is none.</summary>
    Task<StoredVolume?> FindAsync(Guid volume);

    /// <summary>Makes a template known that is not here; one of the same uuid is replaced.</summary>
    Task RegisterAsync(VolumeNotes template);

    /// <summary>The size that a disk gets that is to have so many bytes: a device has whole units of its storage.</summary>
    long RoundSize(long sizeBytes) => sizeBytes;

    /// <summary>A disk that reads as zeros, or an empty tree.</summary>
    /// <param name="progress">0 to 1, where its space is taken now.</param>
    Task<IVolumeDraft> MakeAsync(VolumeNotes notes, IProgress<double> progress, CancellationToken stop);

    /// <summary>What another one holds at this moment; a larger disk reads as zeros behind it.</summary>
    Task<IVolumeDraft> SnapshotAsync(StoredVolume from, VolumeNotes notes);

    /// <summary>Makes a template readable that is not here, for volumes that are linked to it.</summary>
    /// <returns>With the size of its disk.</returns>
    Task<StoredVolume> ReachAsync(StoredVolume template, CancellationToken stop) => throw Refusal.Unsupported(
        $"--now is only for LVM thin domains: in a {Kind} domain a volume shares blocks with its template, which must be on this host. "
            + "Omit it: the template is then fetched first, once for all volumes.");

    /// <summary>A disk that reads as its template until it is written.</summary>
    /// <param name="template">As <see cref="ReachAsync"/> gave it.</param>
    Task<IVolumeDraft> LinkAsync(StoredVolume template, VolumeNotes notes) => throw new InvalidOperationException("no template was opened");

    /// <summary>Writes into a linked volume, which nobody uses, what it still reads from its template. Begun again it goes on.</summary>
    Task UnlinkAsync(StoredVolume volume, IProgress<double> progress, CancellationToken stop) => throw new InvalidOperationException(
        "this store has no linked volumes");

    /// <summary>Changes what is said of it, not its size.</summary>
    Task NoteAsync(VolumeNotes notes);

    /// <summary>A disk becomes larger, also while a guest has it; a tree gets another limit.</summary>
    Task ResizeAsync(StoredVolume volume, long sizeBytes);

    /// <summary>It is gone with this call; its space comes back behind it.</summary>
    Task RemoveAsync(StoredVolume volume);

    /// <summary>Where programs of this host find it while it is attached.</summary>
    string PathOf(StoredVolume volume);

    /// <summary>Gives programs of this host a way to it, which outlives this process. Asked again the answer is the same.</summary>
    /// <returns>A file or a block device for a disk, a directory for a tree.</returns>
    Task<string> AttachAsync(StoredVolume volume, bool readOnly);

    /// <summary>Takes the way back.</summary>
    Task DetachAsync(StoredVolume volume);

    /// <returns>Who has it open, as a clause such as "a program (process 4711)"; null: nobody.</returns>
    Task<string?> FindUserAsync(StoredVolume volume);

    Task<StoreSpace> SpaceAsync();

    /// <summary>Looks at everything, and changes nothing.</summary>
    Task<IReadOnlyList<Finding>> CheckAsync();

    /// <summary>What is there and belongs to no volume.</summary>
    Task<IReadOnlyList<GarbageItem>> CollectAsync(bool remove);

    /// <summary>What goes on beside all else while the store is owned: space comes back, a pool grows.</summary>
    Task TendAsync(CancellationToken stop);
}

/// <summary>A volume that nobody sees yet; disposed before it is published, it never was.</summary>
interface IVolumeDraft : IAsyncDisposable
{
    /// <summary>Where its content is written: a file or block device of the disk's size, or a directory.</summary>
    string Path { get; }

    /// <summary>One step. One of the same uuid goes with it.</summary>
    Task<StoredVolume> PublishAsync();

    /// <summary>Of a disk's snapshot: where it has data, in order and without gaps.</summary>
    /// <param name="since">A former state of the same disk: what is as it was there need not be read. Null: all counts.</param>
    Task<IReadOnlyList<ChangedRun>> RunsAsync(StoredVolume? since);
}

/// <param name="Kind">What a reader has to do.</param>
readonly record struct ChangedRun(long Start, long Length, RunKind Kind);

enum RunKind
{
    /// <summary>Reads as zeros, without looking.</summary>
    Zero,

    /// <summary>Has to be read.</summary>
    Data,

    /// <summary>As in the former state.</summary>
    Same,
}

/// <param name="Warnings">What somebody should look at.</param>
sealed record StoreSpace(long SizeBytes, long FreeBytes, IReadOnlyList<string> Warnings);
