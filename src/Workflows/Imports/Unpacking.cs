using System.Security.Cryptography;
using System.Text.RegularExpressions;
using OvirtSpm.Qemu;

namespace OvirtSpm.Workflows.Imports;

/// <summary>Reads a stream once: verifies its checksum, decompresses it, and writes the result to a file.</summary>
/// <param name="progress">Receives the number of bytes read so far.</param>
sealed partial class Unpacking(Stream source, string name, Checksum? checksum, Action<long> progress, CancellationToken stop)
{
    readonly byte[] piece = new byte[SparseFile.PieceBytes];
    int count;

    /// <summary>Whether the source is compared with a checksum, here or by the caller.</summary>
    public bool IsVerified { get; init; } = checksum is not null;

    /// <summary>Receives the source's bytes, for a caller that decides later whether they must match.</summary>
    public IncrementalHash? Hash { get; init; }

    /// <summary>Whether the source was compressed. Valid once the stream has been written.</summary>
    public bool IsCompressed { get; private set; }

    /// <param name="mayBeCompressed">False to disable detection, as for a raw disk, whose first bytes are controlled by its guest.</param>
    public Task WriteAsync(SparseFile target, bool mayBeCompressed) => WriteAsync(target, () => mayBeCompressed ? Packing.Of(piece) : null);

    /// <summary>Writes a stream that is declared as compressed.</summary>
    public Task DecompressAsync(SparseFile target) => WriteAsync(target, () => Packing.Of(piece)
        ?? throw Refusal.Damaged($"{name} is declared as compressed, but it is damaged or not compressed. Nothing was imported."));

    /// <summary>Writes the output of a program that reads the stream.</summary>
    public Task WriteAsync(SparseFile target, Packing filter) => WriteAsync(target, () => filter);

    /// <summary>Only compares the checksum.</summary>
    public async Task VerifyAsync()
    {
        await ReadAsync(stop);
        await FeedAsync(() => { }, stop);
    }

    Task WriteAsync(SparseFile target, Func<Packing?> choose)
    {
        var reader = target.Reader;
        var writing = Task.Run(async () =>
        {
            await ReadAsync(stop);
            var packing = choose();
            IsCompressed = packing is not null;
            await (packing is null ? FeedAsync(() => target.Append(piece, count), stop) : DecompressAsync(packing, target));
            target.Flush();
        });
        writing.ContinueWith(reader.End, TaskScheduler.Default);
        return reader.Ended;
    }

    async Task ReadAsync(CancellationToken ended) => count = await source.ReadAtLeastAsync(piece, piece.Length, false, ended);

    async Task FeedAsync(Action write, CancellationToken ended)
    {
        using var hash = checksum is null ? null : IncrementalHash.CreateHash(checksum.Algorithm);
        for (var total = 0L; count > 0; await ReadAsync(ended))
        {
            hash?.AppendData(piece, 0, count);
            Hash?.AppendData(piece, 0, count);
            write();
            progress(total += count);
        }
        checksum?.Verify(name, hash!.GetHashAndReset());
    }

    async Task DecompressAsync(Packing packing, SparseFile target)
    {
        await using var tool = new PipeTool(packing.Program, packing.Package, packing.Options, ThisHost.BootClock);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        await using var killing = ended.Token.Register(tool.Kill);
        var feeding = Task.Run(async () =>
        {
            await using var input = tool.Input;
            var isOpen = true;
            // A tool may exit before the end of its input, but the checksum covers all of it.
            await FeedAsync(() => isOpen = isOpen && TryWrite(input), ended.Token);
        });
        try
        {
            // Blocking reads: xz writes 8 KiB at a time, and an asynchronous read of each would cost more than decompressing it.
            await Task.Factory.StartNew(() => Drain(tool.Output, target), TaskCreationOptions.LongRunning);
        }
        catch
        {
            await ended.CancelAsync();
            throw;
        }
        finally
        {
            await Task.WhenAny(feeding);
        }
        // A failed download makes the tool fail too: report the cause.
        await feeding;
        var complaint = await tool.EndAsync(stop);
        // gzip and bzip2 cannot tell appended metadata from a further stream with a damaged header; a checksum can.
        var hasTrailer = TrailerWarning().IsMatch(await tool.ErrorsAsync());
        if (hasTrailer && !IsVerified)
        {
            throw Refusal.Conflict($"{name} has extra data after its compressed stream, either metadata or an unreadable further part. "
                + "Nothing was imported. Specify --checksum to confirm that the file is as it was published.");
        }
        if (complaint is not null && !hasTrailer)
        {
            throw Refusal.Damaged($"{name} is truncated or damaged ({complaint}). Nothing was imported; get the file again.");
        }
    }

    bool TryWrite(Stream pipe)
    {
        try
        {
            pipe.Write(piece, 0, count);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Matches the trailing-garbage warning only if it is the tool's sole message.</summary>
    [GeneratedRegex("^[^;]*trailing garbage[^;]*ignored$")]
    private static partial Regex TrailerWarning();

    static void Drain(Stream output, SparseFile target)
    {
        var (buffer, filled, canBatch) = (new byte[SparseFile.PieceBytes], 0, PipeBuffer.TryEnlarge(output));
        for (var length = 1; length > 0;)
        {
            filled += length = output.Read(buffer, filled, buffer.Length - filled);
            if (filled == buffer.Length || (length == 0 && filled > 0))
            {
                target.Append(buffer, filled);
                filled = 0;
            }
            else if (canBatch && length < PipeBuffer.LargestBytes / 4)
            {
                // Sleep instead of blocking on the pipe: waking a blocked reader for every write would slow the tool, which is the
                // bottleneck.
                Thread.Sleep(1);
            }
        }
    }
}
