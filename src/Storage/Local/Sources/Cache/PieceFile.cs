using System.Buffers.Binary;
using System.Text;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.Formats;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>A sparse file that caches the fetched pieces of a template.</summary>
/// <remarks>
/// <code>
///    0 8B "SPMCACHE"   8 u32 version   12 u32 piece size   16 u64 template size   24 u64 data offset
///   32 16B template UUID   48 u16 edition length   50 edition, UTF-8   4092 u32 CRC-32C of the preceding bytes
/// 4096 one state byte per piece: 0 missing, 1 data, 2 all zeros
/// then the template's data, aligned to the piece size
/// </code>
/// All values are little-endian. A piece is marked present only after its data is durable, so the file is consistent after any crash.
/// </remarks>
sealed class PieceFile : IDisposable
{
    public const int PieceBytes = 1 << 20;

    const int HeaderBytes = 4096, VersionAt = 8, PieceAt = 12, SizeAt = 16, DataAt = 24, UuidAt = 32, EditionLengthAt = 48, EditionAt = 50, SealAt = 4092;
    const uint Version = 1;

    readonly SafeFileHandle file;
    readonly byte[] states;
    readonly long dataOffset;
    readonly Lock gate = new();
    List<int> unmarked = [];
    Task marking = Task.CompletedTask;
    int missing;

    PieceFile(SafeFileHandle file, Guid template, long sizeBytes, long dataOffset, string? edition, byte[] states)
    {
        (this.file, Template, SizeBytes, this.dataOffset, Edition, this.states) = (file, template, sizeBytes, dataOffset, edition, states);
        missing = states.Count(state => state == (byte)PieceState.Missing);
    }

    static ReadOnlySpan<byte> Magic => "SPMCACHE"u8;

    public Guid Template { get; }

    public long SizeBytes { get; }

    /// <summary>Identifies the version of the cached contents; null if the source provides no version.</summary>
    public string? Edition { get; }

    public int Pieces => states.Length;

    /// <summary>The number of pieces that have not been fetched.</summary>
    public int Missing => Volatile.Read(ref missing);

    /// <summary>Called when flushing the cache file or recording a piece fails.</summary>
    public required Action<Exception> Failed { get; init; }

    /// <summary>Creates an empty cache file atomically.</summary>
    public static void Create(string path, Guid template, long sizeBytes, string? edition)
    {
        var count = (int)((sizeBytes + PieceBytes - 1) / PieceBytes);
        var dataOffset = (HeaderBytes + count + PieceBytes - 1) / PieceBytes * (long)PieceBytes;
        var header = new byte[HeaderBytes];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(VersionAt), Version);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(PieceAt), PieceBytes);
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(SizeAt), sizeBytes);
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(DataAt), dataOffset);
        template.TryWriteBytes(header.AsSpan(UuidAt));
        var length = Encoding.UTF8.GetBytes(edition ?? "", header.AsSpan(EditionAt..SealAt));
        BinaryPrimitives.WriteUInt16LittleEndian(header.AsSpan(EditionLengthAt), (ushort)length);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(SealAt), Crc32C.Of(header.AsSpan(0, SealAt)));
        var draft = path + ".part";
        File.Delete(draft);
        using (var made = new FileStream(draft, new FileStreamOptions
        {
            // Keep the file private, because a template may contain confidential data.
            Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        }))
        {
            made.Write(header);
            made.SetLength(dataOffset + (count * (long)PieceBytes));
            FileFlush.ToStorage(made);
        }
        File.Move(draft, path, overwrite: true);
    }

    /// <returns>Null if the file is missing or damaged, in which case the template must be fetched again.</returns>
    public static PieceFile? TryOpen(string path, Action<Exception> failed)
    {
        SafeFileHandle file;
        try
        {
            file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        var header = new byte[HeaderBytes];
        var isIntact = RandomAccess.Read(file, header, 0) >= HeaderBytes && header.AsSpan(0, 8).SequenceEqual(Magic)
            && BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(SealAt)) == Crc32C.Of(header.AsSpan(0, SealAt));
        if (!isIntact || BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(VersionAt)) != Version)
        {
            file.Dispose();
            return null;
        }
        var (size, data, length) = (
            BinaryPrimitives.ReadInt64LittleEndian(header.AsSpan(SizeAt)), BinaryPrimitives.ReadInt64LittleEndian(header.AsSpan(DataAt)), BinaryPrimitives.ReadUInt16LittleEndian(header.AsSpan(EditionLengthAt)));
        var states = new byte[(size + PieceBytes - 1) / PieceBytes];
        if (RandomAccess.GetLength(file) < data + (states.Length * (long)PieceBytes) || RandomAccess.Read(file, states, HeaderBytes) < states.Length)
        {
            file.Dispose();
            return null;
        }
        return new PieceFile(
            file, new Guid(header.AsSpan(UuidAt, 16)), size, data, length == 0 ? null : Encoding.UTF8.GetString(header, EditionAt, length),
            [.. states.Select(state => state is (byte)PieceState.Data or (byte)PieceState.Zeros ? state : (byte)PieceState.Missing)]) { Failed = failed };
    }

    public PieceState StateOf(int piece) => (PieceState)Volatile.Read(ref states[piece]);

    /// <summary>The size of a piece; the last one may be shorter.</summary>
    public int LengthOf(int piece) => (int)Math.Min(PieceBytes, SizeBytes - (piece * (long)PieceBytes));

    /// <summary>Reads from a piece that has been fetched.</summary>
    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        for (var done = 0; done < buffer.Length;)
        {
            var count = await RandomAccess.ReadAsync(file, buffer[done..], dataOffset + offsetBytes + done);
            done += count > 0 ? count : throw new IOException("the template's cache file was truncated: another program changed it.");
        }
    }

    /// <summary>Stores a piece. It is readable on return, and is made durable in the background.</summary>
    /// <exception cref="IOException">The write failed, as on a full file system.</exception>
    public async Task KeepAsync(int piece, ReadOnlyMemory<byte> content)
    {
        var isZero = content.Span.IndexOfAnyExcept((byte)0) < 0;
        if (!isZero)
        {
            await RandomAccess.WriteAsync(file, content, dataOffset + (piece * (long)PieceBytes));
        }
        Set(piece, isZero ? PieceState.Zeros : PieceState.Data);
        Mark([piece]);
    }

    /// <summary>Records pieces that are known to be zeros without fetching them.</summary>
    public void KeepZeros(IReadOnlyList<int> pieces)
    {
        foreach (var piece in pieces)
        {
            Set(piece, PieceState.Zeros);
        }
        Mark(pieces);
    }

    /// <summary>Completes when the pieces stored so far have been flushed and recorded in the file, or that has failed.</summary>
    public Task WhenMarkedAsync()
    {
        lock (gate)
        {
            return marking;
        }
    }

    public void Dispose() => file.Dispose();

    void Set(int piece, PieceState state)
    {
        lock (gate)
        {
            missing += (state == PieceState.Missing ? 1 : 0) - (states[piece] == (byte)PieceState.Missing ? 1 : 0);
            states[piece] = (byte)state;
        }
    }

    void Mark(IReadOnlyList<int> pieces)
    {
        lock (gate)
        {
            unmarked.AddRange(pieces);
            if (marking.IsCompleted)
            {
                marking = Task.Run(MarkAll);
            }
        }
    }

    /// <summary>Flushes the data before it writes the state bytes. Pieces that arrive during a flush share the next one.</summary>
    void MarkAll()
    {
        while (true)
        {
            List<int> batch;
            lock (gate)
            {
                (batch, unmarked) = (unmarked, []);
            }
            try
            {
                // This also makes the previous batch's state bytes durable.
                FileFlush.ToStorage(file, "the template's cache file");
                foreach (var piece in batch)
                {
                    RandomAccess.Write(file, [states[piece]], HeaderBytes + piece);
                }
            }
            catch (IOException failed)
            {
                // After a failed flush, the kernel may have dropped the data, so fetch these pieces again, and those that came meanwhile.
                lock (gate)
                {
                    batch.AddRange(unmarked);
                    unmarked.Clear();
                }
                batch.ForEach(piece => Set(piece, PieceState.Missing));
                Failed(failed);
            }
            lock (gate)
            {
                if (batch.Count == 0 && unmarked.Count == 0)
                {
                    marking = Task.CompletedTask;
                    return;
                }
            }
        }
    }
}

/// <summary>The state of a cached piece. The values are stored in the cache file and must not change.</summary>
enum PieceState : byte
{
    Missing = 0,
    Data = 1,
    Zeros = 2,
}
