using System.Security.Cryptography;

namespace OvirtSpm.VolumeOps.Devices;

/// <summary>Fills the whole buffer from a volume at an offset, or throws.</summary>
delegate Task ReadContent(long offsetBytes, Memory<byte> into);

/// <summary>Copies a volume's bytes verbatim into target extents, and verifies them by reading them back.</summary>
/// <remarks>R13: the fence is checked before each step of at most <see cref="PieceBytes"/>. Each write overlaps the next read.</remarks>
static class ExtentCopy
{
    public const int PieceBytes = 4 << 20;

    /// <param name="source">Must supply as many bytes as <paramref name="target"/> holds.</param>
    /// <param name="mayContinue">The fence of the target's SPM. The source checks its own.</param>
    /// <param name="done">
    /// Receives the byte count of each step. The total is twice the length, because it includes the verification.
    /// </param>
    /// <param name="isEmpty">The target already reads as zeros, so all-zero pieces are skipped and it stays sparse.</param>
    /// <exception cref="Refusal">The term ended or the verification failed. The target must not be used.</exception>
    public static async Task RunAsync(
        string name, ReadContent source, IReadOnlyList<VolumeSegment> target, Func<bool> mayContinue, Action<long> done,
        CancellationToken stop, bool isEmpty = false)
    {
        var pieces = Pieces(target);
        var written = new byte[pieces.Count][];
        var (buffer, next) = (new byte[PieceBytes], new byte[PieceBytes]);
        var reading = Ahead(0, buffer);
        try
        {
            foreach (var (index, piece) in pieces.Index())
            {
                await reading;
                reading = Ahead(index + 1, next);
                Check(name, mayContinue, stop);
                written[index] = await WriteAsync(piece, Part(buffer, piece), isEmpty);
                done(piece.LengthBytes);
                (buffer, next) = (next, buffer);
            }
        }
        finally
        {
            // Wait for the read-ahead, which may still be filling its buffer.
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        foreach (var device in pieces.Select(piece => piece.To).Distinct())
        {
            await device.FlushAsync();
        }
        foreach (var (index, piece) in pieces.Index())
        {
            Check(name, mayContinue, stop);
            await piece.To.ReadAsync(piece.ToBytes, Part(buffer, piece));
            if (!Digest(Part(buffer, piece)).AsSpan().SequenceEqual(written[index]))
            {
                throw Refusal.Damaged(
                    $"volume {name} was not moved: the data read back from {piece.To.Name} at byte {piece.ToBytes} differs from what was " +
                    "written. Check that device; the volume stays where it was.");
            }
            done(piece.LengthBytes);
        }

        Task Ahead(int index, byte[] into) => index < pieces.Count ? source(pieces[index].OffsetBytes, Part(into, pieces[index])) : Task.CompletedTask;
    }

    /// <returns>The digest that the verification expects.</returns>
    static async Task<byte[]> WriteAsync(Piece piece, Memory<byte> bytes, bool isEmpty)
    {
        var digest = Digest(bytes);
        if (digest.Length > 0)
        {
            await piece.To.WriteAsync(piece.ToBytes, bytes);
        }
        else if (!isEmpty)
        {
            await piece.To.ZeroAsync(piece.ToBytes, bytes.Length, mayPunch: false);
        }
        return digest;
    }

    /// <summary>The SHA-256 hash of the bytes, or an empty array if they are all zero.</summary>
    static byte[] Digest(ReadOnlyMemory<byte> bytes) => bytes.Span.IndexOfAnyExcept((byte)0) < 0 ? [] : SHA256.HashData(bytes.Span);

    static Memory<byte> Part(byte[] buffer, Piece piece) => buffer.AsMemory(0, (int)piece.LengthBytes);

    static void Check(string name, Func<bool> mayContinue, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        if (!mayContinue())
        {
            throw Refusal.NotLeader(
                $"this host stopped being SPM while volume {name} was being copied. The volume stays where it was; try again.");
        }
    }

    static List<Piece> Pieces(IReadOnlyList<VolumeSegment> target)
    {
        var (pieces, offset) = (new List<Piece>(), 0L);
        foreach (var segment in target)
        {
            for (var done = 0L; done < segment.LengthBytes; done += PieceBytes)
            {
                var length = Math.Min(PieceBytes, segment.LengthBytes - done);
                pieces.Add(new(offset, segment.Device, segment.DeviceOffsetBytes + done, length));
                offset += length;
            }
        }
        return pieces;
    }

    sealed record Piece(long OffsetBytes, IDataDevice To, long ToBytes, long LengthBytes);
}
