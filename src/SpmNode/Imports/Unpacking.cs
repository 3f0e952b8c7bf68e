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
    /// <returns>Whether it was compressed.</returns>
    public async Task<bool> WriteAsync(string path, bool mayBeCompressed, long statedBytes)
    {
        using var target = new SparseFile(path, name, statedBytes);
        await ReadAsync(stop);
        var packing = mayBeCompressed ? Packing.Of(piece) : null;
        await (packing is null ? FeedAsync(() => target.Append(piece, count), stop) : DecompressAsync(packing, target));
        target.Finish();
        return packing is not null;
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
        for (var buffer = new byte[SparseFile.PieceBytes]; output.ReadAtLeast(buffer, buffer.Length, false) is > 0 and var length;)
        {
            target.Append(buffer, length);
        }
    }
}
