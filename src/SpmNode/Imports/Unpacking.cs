using System.Security.Cryptography;
using OvirtSpm.Qemu;

namespace OvirtSpm.SpmNode.Imports;

/// <summary>Reads a stream once: verifies its checksum, decompresses it, and writes the result to a file.</summary>
/// <param name="progress">Receives the number of bytes read so far.</param>
sealed class Unpacking(Stream source, string name, Checksum? checksum, Action<long> progress, CancellationToken stop)
{
    readonly byte[] piece = new byte[SparseFile.PieceBytes];
    int count;

    /// <param name="mayBeCompressed">False for a raw disk, whose guest may have written any first bytes.</param>
    public Task WriteAsync(SparseFile target, bool mayBeCompressed)
    {
        var reader = target.Reader;
        var writing = Task.Run(async () =>
        {
            await ReadAsync(stop);
            var packing = mayBeCompressed ? Packing.Of(piece) : null;
            await (packing is null ? FeedAsync(() => target.Append(piece, count), stop) : DecompressAsync(packing, target));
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
            write();
            progress(total += count);
        }
        checksum?.Verify(name, hash!.GetHashAndReset());
    }

    async Task DecompressAsync(Packing packing, SparseFile target)
    {
        string[] options = packing.Program == "xz" ? ["-dc", "--threads=0"] : ["-dc"];
        await using var tool = new PipeTool(packing.Program, packing.Package, options, ThisHost.BootClock);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        await using var killing = ended.Token.Register(tool.Kill);
        var feeding = Task.Run(async () =>
        {
            await using var input = tool.Input;
            await FeedAsync(() => input.Write(piece, 0, count), ended.Token);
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
        // A failed download makes the tool fail too, and a failed tool breaks the pipe: report the cause.
        if (feeding.Exception?.InnerException is not Refusal && await tool.EndAsync(stop) is { } complaint)
        {
            throw Refusal.Damaged($"{name} is truncated or damaged ({complaint}). Nothing was imported; get the file again.");
        }
        await feeding;
    }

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
                // A reader that waits on the pipe must be woken for each write, at the expense of the tool, which is the bottleneck.
                Thread.Sleep(1);
            }
        }
    }
}
