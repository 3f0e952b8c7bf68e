using System.Buffers.Binary;
using System.Text;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.Formats;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>What is here of a template until now, in one sparse file.</summary>
/// <remarks><code>
///    0 8B "SPMCACHE"   8 u32 version   12 u32 bytes of a piece   16 u64 bytes of the template   24 u64 where they begin
///   32 16B the template's uuid   48 u16 bytes of its edition   50 the edition, UTF-8   4092 u32 CRC-32C of all before
/// 4096 a byte for each piece: 0 not here   1 here   2 here, and nothing but zeros
/// then, at a whole piece, the template's own bytes
/// </code>Little-endian. Killed or cut off at any moment, it never names a piece that is not whole on the disk.</remarks>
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

    /// <summary>Of the content that the pieces are of; null where its source cannot tell one from another.</summary>
    public string? Edition { get; }

    public int Pieces => states.Length;

    /// <summary>Pieces that are not here yet.</summary>
    public int Missing => Volatile.Read(ref missing);

    /// <summary>Told when the disk below did not take what it was given.</summary>
    public required Action<Exception> Failed { get; init; }

    /// <summary>Makes a new one, without a piece. It has its name only when it is whole.</summary>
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
            // A template may hold what not every user of this host may read.
            Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        }))
        {
            made.Write(header);
            made.SetLength(dataOffset + (count * (long)PieceBytes));
            made.Flush(flushToDisk: true);
        }
        File.Move(draft, path, overwrite: true);
    }

    /// <returns>Null when there is none, or it is damaged: what it had has to be fetched again.</returns>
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

    /// <summary>Of a template's last piece less than the others have.</summary>
    public int LengthOf(int piece) => (int)Math.Min(PieceBytes, SizeBytes - (piece * (long)PieceBytes));

    /// <summary>Of a piece that is here.</summary>
    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        for (var done = 0; done < buffer.Length;)
        {
            var count = await RandomAccess.ReadAsync(file, buffer[done..], dataOffset + offsetBytes + done);
            done += count > 0 ? count : throw new IOException("the template's cache file was truncated: another program changed it.");
        }
    }

    /// <summary>From now on it is read from here. Whoever waits for the disk is not the one who calls this.</summary>
    /// <exception cref="IOException">There is no room for it.</exception>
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

    /// <summary>Pieces that were found to be zeros without being read.</summary>
    public void KeepZeros(IReadOnlyList<int> pieces)
    {
        foreach (var piece in pieces)
        {
            Set(piece, PieceState.Zeros);
        }
        Mark(pieces);
    }

    /// <summary>All that is here until now is named on the disk, too.</summary>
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

    /// <summary>Pieces reach the disk before their names do. Those that come while the disk is busy share the next turn.</summary>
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
                // Also makes the names of the batch before durable.
                RandomAccess.FlushToDisk(file);
                foreach (var piece in batch)
                {
                    RandomAccess.Write(file, [states[piece]], HeaderBytes + piece);
                }
            }
            catch (IOException failed)
            {
                // What the disk refused may be gone from memory, too: it is fetched again.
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

/// <summary>Stored: a number keeps its meaning for ever.</summary>
enum PieceState : byte
{
    Missing = 0,
    Data = 1,
    Zeros = 2,
}
