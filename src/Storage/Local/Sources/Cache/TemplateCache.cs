using Microsoft.Extensions.Logging;
using OvirtSpm.DataPath.Nbd;

namespace OvirtSpm.Storage.Local.Sources.Cache;

/// <summary>A template as a disk that can be used at once: what is not here yet is fetched when it is read, once for all who read it.</summary>
/// <remarks>The template never changes, so no write of a guest can race with what is fetched; guests' own writes lie in the volumes above.</remarks>
sealed class TemplateCache(PieceFile file, PieceSource source, ILogger log) : INbdExport
{
    /// <summary>Bounds what is in memory.</summary>
    const int FetchesMax = 8;

    readonly SemaphoreSlim room = new(FetchesMax);
    readonly Lock gate = new();
    readonly Dictionary<int, Fetch> fetches = [];
    TaskCompletionSource quiet = Completed();
    int reading;
    string? told;

    public string Name => $"{file.Template}";

    public long SizeBytes => file.SizeBytes;

    /// <summary>The smallest, so that a guest's disk keeps its sectors when it no longer needs the template.</summary>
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

    /// <summary>For whoever fetches what nobody has asked for: it is here, and on its way to the disk.</summary>
    /// <exception cref="Refusal">It could not be read.</exception>
    /// <exception cref="IOException">There is no room for it.</exception>
    public async Task FetchAsync(int piece)
    {
        if (file.StateOf(piece) == PieceState.Missing)
        {
            await Fetching(piece).Kept;
        }
    }

    /// <summary>No guest waits for a piece.</summary>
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
                    // The local disk has lost it; where it came from may still have it.
                    Tell(failed.Message);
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
        await Task.Yield(); // the caller holds the gate
        try
        {
            var content = new byte[file.LengthOf(piece)];
            var offset = piece * (long)PieceFile.PieceBytes;
            // An earlier one may have ended since its reader looked.
            if (!await TryReadHereAsync(piece, offset, content))
            {
                await source.AskAsync(async (pieces, stop) =>
                {
                    await pieces.ReadAsync(offset, content, stop);
                    return true;
                }, CancellationToken.None);
                // Guests do not wait for this host's disk.
                fetch.Arrived(content);
                await file.KeepAsync(piece, content);
            }
            End(piece);
            fetch.Arrived(content);
        }
        catch (Exception failed)
        {
            // First: who reads it when this is known begins anew.
            End(piece);
            // Also when only this host's disk did not take it: it is fetched again for each who reads it.
            Tell(failed.Message);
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

    /// <summary>Every request that a guest has waiting fails with the same words: once is enough.</summary>
    void Tell(string problem)
    {
        if (Interlocked.Exchange(ref told, problem) != problem)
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

    /// <summary>One piece on its way. Whoever stops waiting leaves the others what they wait for.</summary>
    sealed class Fetch
    {
        readonly TaskCompletionSource<byte[]> content = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<byte[]> Content => content.Task;

        public Task Kept { get; set; } = Task.CompletedTask;

        public void Arrived(byte[] all) => content.TrySetResult(all);

        public void Failed(Refusal why) => content.TrySetException(why);
    }
}
