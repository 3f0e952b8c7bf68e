namespace OvirtSpm.Storage.Files;

/// <summary>
/// Port: a domain's directory on this host. Paths are relative to it, with '/' as the separator. Listings and lookups do not follow
/// symbolic links.
/// </summary>
/// <remarks>
/// Written data, renames and removals are durable when the call returns. An unresponsive server blocks only the callers of this share.
/// </remarks>
/// <exception cref="IOException">The file system failed; the message names the path.</exception>
interface IShare : IDisposable
{
    /// <summary>The path of the directory on this host.</summary>
    string Path { get; }

    /// <summary>A listing, lookup or read is in progress, and none is stuck.</summary>
    bool IsReading => false;

    /// <returns>The entries, in no particular order; null if the directory does not exist.</returns>
    /// <param name="texts">
    /// If set, the result includes all sizes and the contents of files with this suffix. Null returns only names and kinds, which is
    /// faster.
    /// </param>
    Task<IReadOnlyList<ImageEntry>?> ListAsync(string folder, string? texts = null);

    /// <returns>Null if the path does not exist.</returns>
    Task<ImageEntry?> StatAsync(string path);

    /// <returns>At most <see cref="LongestText"/> bytes; null if the file does not exist.</returns>
    Task<byte[]?> ReadAsync(string path);

    /// <summary>Creates a file, or overwrites it in its blocks. This is not atomic, so the file must have no concurrent readers.</summary>
    Task WriteAsync(string path, ReadOnlyMemory<byte> bytes);

    /// <summary>Creates a file that reads as zeros.</summary>
    /// <param name="isWhole">Preallocate all of its space.</param>
    /// <exception cref="Refusal">The space cannot be allocated.</exception>
    Task CreateFileAsync(string path, long sizeBytes, bool isWhole = false);

    /// <summary>Allocates ranges of a sparse file without changing its contents. Does nothing if the file system cannot.</summary>
    /// <returns>False if there is not enough space.</returns>
    Task<bool> AllocateAsync(string path, IReadOnlyList<Region> ranges);

    /// <summary>
    /// Adds write permission for owner and group, or removes all write permission. Does nothing if the file system does not allow it.
    /// </summary>
    Task SetWritableAsync(string path, bool isWritable);

    /// <summary>Gives a file the mode and owner of a new one. Anything other than a regular file is ignored.</summary>
    Task RestoreAccessAsync(string path);

    /// <summary>Sets the length of a file that is not in use.</summary>
    Task ResizeAsync(string path, long sizeBytes);

    /// <returns>False if the directory already exists.</returns>
    Task<bool> CreateFolderAsync(string path);

    /// <summary>Renames atomically. A file replaces an existing file; a directory never replaces one that has contents.</summary>
    Task<MoveOutcome> MoveAsync(string from, string to);

    /// <summary>Creates a hard link, unless the target exists.</summary>
    Task<MoveOutcome> LinkAsync(string from, string to);

    /// <summary>Hard-links a file from outside the domain into it.</summary>
    /// <param name="outside">The file's absolute path on this host.</param>
    /// <exception cref="Refusal">The file is not in an allowed directory, or cannot be linked.</exception>
    Task AdoptAsync(string outside, string to);

    /// <summary>Gives an adopted file to the domain's owner, and removes the access that its ACL has granted to others.</summary>
    Task OwnAsync(string path);

    /// <summary>Removes an adopted file's old name, if that name still refers to the volume's file.</summary>
    Task ForgetAsync(string outside, string taken);

    /// <summary>Removes a file or a directory tree. A missing path is not an error.</summary>
    Task RemoveAsync(string path);

    Task<ShareSpace> SpaceAsync();

    /// <summary>
    /// Why file locks here do not exclude other hosts, as a clause for a message; null if they do or the file system is local.
    /// </summary>
    string? WhyNotShared { get; }

    /// <summary>Whether a range can be zeroed without allocating it.</summary>
    bool CanPunchHoles { get; }

    /// <summary>Opens a file of leases or records.</summary>
    IControlDevice OpenRecords(string path, bool readOnly, int sectorSize);

    /// <summary>Opens the file of a volume.</summary>
    /// <param name="maxBytes">
    /// The limit for writes; 0 for the file's current length. The range from the end of the file to the limit reads as zeros.
    /// </param>
    /// <param name="isSerial">The caller has one request in flight at a time, so the file needs only one thread.</param>
    IOpenFile OpenFile(string path, bool readOnly, int sectorSize, long maxBytes, bool isSerial = false);

    /// <summary>R57: every later change fails with an <see cref="IOException"/>, also through the files that are open.</summary>
    void StopWrites();

    const int LongestText = 64 << 10;
}

enum MoveOutcome
{
    Done,

    /// <summary>The source or a directory in either path does not exist.</summary>
    NotThere,

    /// <summary>The target already exists.</summary>
    InTheWay,
}

/// <param name="FreeBytes">The space available to unprivileged users.</param>
readonly record struct ShareSpace(long SizeBytes, long FreeBytes);
