namespace OvirtSpm.Storage.Files;

/// <summary>Port: the directory of a domain on this host. Paths are below it, with '/'; no link is followed.</summary>
/// <remarks>What is changed is durable when the call returns. A server that does not answer keeps its caller waiting, and nobody else.</remarks>
/// <exception cref="IOException">The file system failed; the message names the path.</exception>
interface IShare : IDisposable
{
    /// <summary>What the user called the domain.</summary>
    string Path { get; }

    /// <returns>What lies in a folder, in no order; null when there is none.</returns>
    /// <param name="texts">Of files that end so the text is read, and the sizes of all; null: names and kinds only, which is quicker.</param>
    Task<IReadOnlyList<ImageEntry>?> ListAsync(string folder, string? texts = null);

    /// <returns>Null when nothing is there.</returns>
    Task<ImageEntry?> LookAsync(string path);

    /// <returns>Null when nothing is there. At most <see cref="LongestText"/> bytes.</returns>
    Task<byte[]?> ReadAsync(string path);

    /// <summary>Makes a new file, or replaces all of one that nobody else reads.</summary>
    Task WriteAsync(string path, ReadOnlyMemory<byte> bytes);

    /// <summary>Makes a new file that reads as zeros.</summary>
    /// <param name="isWhole">All of its space is taken now.</param>
    /// <exception cref="Refusal">There is no space for it.</exception>
    Task MakeFileAsync(string path, long sizeBytes, bool isWhole = false);

    /// <summary>Gives or takes the write permission of owner and group. Does nothing where the file system does not allow that.</summary>
    Task SetWritableAsync(string path, bool isWritable);

    /// <summary>Makes a file end there; only of one that nobody else knows.</summary>
    Task ResizeAsync(string path, long sizeBytes);

    /// <returns>False when it is there already.</returns>
    Task<bool> MakeFolderAsync(string path);

    /// <summary>One atomic step. A file takes the place of another one; a folder only of nothing.</summary>
    Task<MoveOutcome> MoveAsync(string from, string to);

    /// <summary>One more name of a file; it takes the place of nothing.</summary>
    Task<MoveOutcome> LinkAsync(string from, string to);

    /// <summary>Gives a file from outside the domain a name here, too; no byte is copied.</summary>
    /// <param name="outside">Its whole path on this host.</param>
    /// <exception cref="Refusal">It may not be taken, or cannot be.</exception>
    Task AdoptAsync(string outside, string to);

    /// <summary>Removes the name outside the domain, if it is one of this very file.</summary>
    Task ForgetAsync(string outside, string taken);

    /// <summary>Removes a file, or a folder with all that is in it; nothing there is fine.</summary>
    Task RemoveAsync(string path);

    Task<ShareSpace> SpaceAsync();

    /// <summary>Why a lock on a file here keeps no other host away: a clause about "it". Null when it does, or nobody else has the file system.</summary>
    string? WhyNotShared { get; }

    /// <summary>Opens a file of leases or records.</summary>
    IControlDevice OpenRecords(string path, bool readOnly, int sectorSize);

    /// <summary>Opens the file of a volume.</summary>
    /// <param name="mostBytes">Up to where it may be written; it reads as zeros from its end to there. Of one that is only read: 0.</param>
    IOpenFile OpenFile(string path, bool readOnly, int sectorSize, long mostBytes);

    const int LongestText = 64 << 10;
}

enum MoveOutcome
{
    Done,

    /// <summary>The file, or a folder on the way, is not there.</summary>
    NotThere,

    /// <summary>Something is where it was to go.</summary>
    InTheWay,
}

/// <param name="FreeBytes">For whoever is not root.</param>
readonly record struct ShareSpace(long SizeBytes, long FreeBytes);
