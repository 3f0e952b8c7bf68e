using Microsoft.Extensions.Logging;
using OvirtSpm.DataPath.Nbd;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>
/// Exports a template before it has been fetched. A missing piece is fetched when it is first read, once for all readers.
/// </summary>
/// <remarks>The template is immutable, so no guest write can race with a fetch; guests write to the linked volumes.</remarks>
sealed class TemplateCache(PieceFile file, PieceSource source, ILogger log) : INbdExport
{
    /// <summary>The maximum number of concurrent fetches, which bounds memory use.</summary>
    const int FetchesMax = 8;

    readonly SemaphoreSlim room = new(FetchesMax);
    readonly Lock gate = new();
    readonly Dictionary<int, Fetch> fetches = [];
    TaskCompletionSource quiet = Completed();
    int reading;
    string? lastProblem;

    public string Name => $"{file.Template}";

    public long SizeBytes => file.SizeBytes;

    /// <summary>
    /// The smallest sector size, so that a guest's sector size does not change when its disk is unlinked from the template.
    /// </summary>
    public int SectorSize => 512;

    public bool ReadOnly => true;

    public async ValueTask<NbdError> ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken gone)
    {
        while (buffer.Length > 0)
        {
            var (piece, within) = ((int)(offsetBytes / PieceFile.PieceBytes), (int)(offsetBytes % PieceFile.PieceBytes));
            var part = buffer[..Math.Min(buffer.Length, file.LengthOf(piece) - within)];
            if (!await TryReadHereAsync(piece, offsetBytes, part))
            {
                BeginReading();
                try
                {
                    (await Fetching(piece).Content.WaitAsync(gone)).AsMemory(within, part.Length).CopyTo(part);
                }
                catch (Refusal)
                {
                    return NbdError.Io;
                }
                finally
                {
                    EndReading();
                }
            }
            (offsetBytes, buffer) = (offsetBytes + part.Length, buffer[part.Length..]);
        }
        return NbdError.None;
    }

    public ValueTask<NbdError> WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, bool fua, CancellationToken gone) => ValueTask.FromResult(NbdError.NotPermitted);

    public ValueTask<NbdError> FlushAsync(CancellationToken gone) => ValueTask.FromResult(NbdError.None);

    public ValueTask<NbdError> WriteZeroesAsync(long offsetBytes, long lengthBytes, NbdCommandFlags flags, CancellationToken gone) => ValueTask.FromResult(NbdError.NotPermitted);

    public ValueTask<NbdError> TrimAsync(long offsetBytes, long lengthBytes, bool fua, CancellationToken gone) => ValueTask.FromResult(NbdError.NotPermitted);

    public IReadOnlyList<NbdExtent> BlockStatus(long offsetBytes, long lengthBytes, int extentsMax)
    {
        var extents = new List<NbdExtent>();
        for (var (at, end) = (offsetBytes, offsetBytes + lengthBytes); at < end;)
        {
            var piece = (int)(at / PieceFile.PieceBytes);
            var length = (uint)(Math.Min(end, (piece + 1L) * PieceFile.PieceBytes) - at);
            var state = file.StateOf(piece) == PieceState.Zeros ? NbdAllocation.Hole | NbdAllocation.Zero : NbdAllocation.Allocated;
            if (extents is [.., var last] && last.State == state)
            {
                extents[^1] = last with { LengthBytes = last.LengthBytes + length };
            }
            else if (extents.Count == extentsMax)
            {
                break;
            }
            else
            {
                extents.Add(new NbdExtent(length, state));
            }
            at += length;
        }
        return extents;
    }

    /// <summary>Prefetches a piece. On return it is in the cache file, but not yet durable.</summary>
    /// <exception cref="Refusal">The source could not be read.</exception>
    /// <exception cref="IOException">The cache file could not be written.</exception>
    public async Task FetchAsync(int piece)
    {
        if (file.StateOf(piece) == PieceState.Missing)
        {
            await Fetching(piece).Kept;
        }
    }

    /// <summary>Completes when no guest is waiting for a fetch.</summary>
    public Task WhenQuietAsync()
    {
        lock (gate)
        {
            return quiet.Task;
        }
    }

    async ValueTask<bool> TryReadHereAsync(int piece, long offsetBytes, Memory<byte> part)
    {
        switch (file.StateOf(piece))
        {
            case PieceState.Zeros:
                part.Span.Clear();
                return true;
            case PieceState.Data:
                try
                {
                    await file.ReadAsync(offsetBytes, part);
                    return true;
                }
                catch (IOException failed)
                {
                    // The cached copy is unreadable; fall back to the source.
                    LogOnce(failed.Message);
                    return false;
                }
            default:
                return false;
        }
    }

    Fetch Fetching(int piece)
    {
        lock (gate)
        {
            if (!fetches.TryGetValue(piece, out var fetch))
            {
                fetches[piece] = fetch = new Fetch();
                fetch.Kept = RunAsync(piece, fetch);
            }
            return fetch;
        }
    }

    async Task RunAsync(int piece, Fetch fetch)
    {
        await room.WaitAsync();
        await Task.Yield(); // continue outside the lock that the caller holds
        try
        {
            var content = new byte[file.LengthOf(piece)];
            var offset = piece * (long)PieceFile.PieceBytes;
            // Another fetch may have completed since the reader checked.
            if (!await TryReadHereAsync(piece, offset, content))
            {
                await source.AskAsync(async (pieces, stop) =>
                {
                    await pieces.ReadAsync(offset, content, stop);
                    return true;
                }, CancellationToken.None);
                // Answer the guests before writing to the cache file.
                fetch.Arrived(content);
                await file.KeepAsync(piece, content);
            }
            End(piece);
            fetch.Arrived(content);
        }
        catch (Exception failed)
        {
            // Remove the fetch before reporting its failure, so that a retry starts a new one.
            End(piece);
            // Log a failed cache write, too: the piece is then fetched again for every read.
            LogOnce(failed.Message);
            fetch.Failed(failed as Refusal ?? Refusal.Unavailable(failed.Message));
            throw;
        }
        finally
        {
            room.Release();
        }
    }

    void End(int piece)
    {
        lock (gate)
        {
            fetches.Remove(piece);
        }
    }

    void BeginReading()
    {
        lock (gate)
        {
            if (reading++ == 0)
            {
                quiet = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }
        }
    }

    void EndReading()
    {
        lock (gate)
        {
            if (--reading == 0)
            {
                quiet.SetResult();
            }
        }
    }

    /// <summary>Logs a problem unless it repeats the last one, because all of a guest's pending reads fail with the same message.</summary>
    void LogOnce(string problem)
    {
        if (Interlocked.Exchange(ref lastProblem, problem) != problem)
        {
            log.LogWarning("template {Template}: {Problem}", file.Template, problem);
        }
    }

    static TaskCompletionSource Completed()
    {
        var completed = new TaskCompletionSource();
        completed.SetResult();
        return completed;
    }

    /// <summary>A fetch in progress. A reader that stops waiting does not cancel it for the others.</summary>
    sealed class Fetch
    {
        readonly TaskCompletionSource<byte[]> content = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<byte[]> Content => content.Task;

        public Task Kept { get; set; } = Task.CompletedTask;

        public void Arrived(byte[] all) => content.TrySetResult(all);

        public void Failed(Refusal why) => content.TrySetException(why);
    }
}
