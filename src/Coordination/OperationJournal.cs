using System.Collections.Immutable;
using OvirtSpm.Formats.Journal;
using OvirtSpm.LvmMetadata.Store;

namespace OvirtSpm.Coordination;

/// <summary>The journal of one term: it records the start and end of operations, extent allocations, and replies to requests.</summary>
/// <remarks>
/// Only the pool's writer writes the journal. Records are written with a commit's texts and share their flush; pending records that belong
/// to no commit are otherwise appended once a second. Any thread may read it.
/// </remarks>
sealed class OperationJournal(JournalPlace place, ulong epoch, JournalReading before) : ICommitJournal, IRequestLog
{
    readonly Lock gate = new();
    readonly JournalWriter writer = new(place.Geometry, place.Pool, epoch, before);
    readonly HashSet<ulong> claimed = [];
    readonly List<JournalRecord> waiting = [];
    ImmutableArray<JournalRecord> staged = [];
    ulong lastOperation = before.State().LastOperation;
    int inFlight;

    /// <summary>The damage that the takeover found in the journal.</summary>
    public ImmutableArray<JournalDamage> Damage => before.Damage;

    /// <summary>Called when an operation is left by its owner while it is still open.</summary>
    public Action? Abandoned { get; set; }

    /// <summary>
    /// Assigns a number to a new operation, which is open once its record is committed. The caller owns it until <see cref="Leave"/>.
    /// </summary>
    public JournalRecord.Begun Begin(OperationKind kind, RequestId? request, Guid volume, long fromBytes = 0, long toBytes = 0)
    {
        lock (gate)
        {
            claimed.Add(++lastOperation);
            return new JournalRecord.Begun(lastOperation, kind, request, volume, fromBytes, toBytes);
        }
    }

    /// <summary>Takes ownership of an open operation, unless it already has an owner.</summary>
    public bool TryClaim(JournalRecord.Begun operation)
    {
        lock (gate)
        {
            return claimed.Add(operation.Operation);
        }
    }

    public void Leave(JournalRecord.Begun operation)
    {
        lock (gate)
        {
            claimed.Remove(operation.Operation);
            if (!IsOpen(operation))
            {
                return;
            }
        }
        Abandoned?.Invoke();
    }

    /// <summary>Every operation that has begun and not ended.</summary>
    public ImmutableArray<JournalRecord.Begun> Open
    {
        get
        {
            lock (gate)
            {
                return [.. writer.State.Open.Where(IsOpen)];
            }
        }
    }

    /// <summary>Where the next block goes, and how many records a checkpoint would carry.</summary>
    public (JournalPosition Position, int Records) Progress
    {
        get
        {
            lock (gate)
            {
                return (writer.Position, writer.State.ToRecords().Length);
            }
        }
    }

    /// <summary>R24: looks up the recorded state of a request.</summary>
    public (JournalRecord.Answered? Answer, bool IsForgotten, bool IsOpen) Find(RequestId request)
    {
        lock (gate)
        {
            var operation = writer.State.Open.Concat(waiting.OfType<JournalRecord.Begun>()).FirstOrDefault(o => o.Request == request);
            var ended = waiting.OfType<JournalRecord.Ended>().FirstOrDefault(e => e.Operation == operation?.Operation);
            var answer = operation is not null && ended is not null
                ? new JournalRecord.Answered(request, operation.Kind, operation.Volume, ended.Outcome)
                : waiting.OfType<JournalRecord.Answered>().LastOrDefault(a => a.Request == request) ?? writer.State.Find(request);
            return (answer, writer.State.IsForgotten(request), operation is not null && ended is null);
        }
    }

    public void Keep(JournalRecord.Answered record) => Enqueue(record);

    /// <summary>Sets the records to be written with the next commit.</summary>
    public void Stage(ImmutableArray<JournalRecord> records)
    {
        lock (gate)
        {
            staged = records;
        }
    }

    /// <summary>
    /// Queues records that belong to no commit. They are written with the next commit or the next <see cref="AppendAsync"/>.
    /// </summary>
    public void Enqueue(params IEnumerable<JournalRecord> records)
    {
        lock (gate)
        {
            waiting.AddRange(records);
        }
    }

    CommitNoteWrite? ICommitJournal.Note(VolumeGroup next, int textBytes, uint checksum, IReadOnlyList<long> places)
    {
        lock (gate)
        {
            var commit = new CommitNote(next.Seqno, textBytes, checksum, places[0], places[1]);
            return Write(writer.Next(commit, [.. staged, .. TakeWaiting()]));
        }
    }

    void ICommitJournal.Ended(bool tookEffect)
    {
        lock (gate)
        {
            // Drop the staged records after a failure, too. They do not describe the next commit, which may adopt a foreign text.
            staged = [];
            if (tookEffect)
            {
                MarkWritten();
            }
            else
            {
                writer.Dropped();
            }
        }
    }

    /// <summary>Writes the queued records. This never overlaps a commit, because the pool's writer performs both.</summary>
    /// <returns>
    /// False if the queued records were not written, because the journal has no room for them or the fence rejected the write.
    /// </returns>
    /// <exception cref="IOException">R6: the write may still complete, so nothing more may be written in this epoch.</exception>
    public async ValueTask<bool> AppendAsync(PoolFence fence)
    {
        CommitNoteWrite note;
        lock (gate)
        {
            if (waiting.Count == 0)
            {
                return true;
            }
            if (Write(writer.Next(null, TakeWaiting())) is not { } write)
            {
                return false;
            }
            note = write;
        }
        if (fence.Issue(() => note.Pv.WriteAsync(note.OffsetBytes, note.Bytes)) is not { } writing)
        {
            return false;
        }
        await writing;
        await note.Pv.FlushAsync();
        lock (gate)
        {
            MarkWritten();
        }
        return true;
    }

    /// <summary>Removes queued records that have not been written yet.</summary>
    public void Withdraw(IEnumerable<JournalRecord> records)
    {
        lock (gate)
        {
            foreach (var record in records)
            {
                waiting.Remove(record);
            }
        }
    }

    ImmutableArray<JournalRecord> TakeWaiting()
    {
        inFlight = waiting.Count;
        return [.. waiting];
    }

    CommitNoteWrite? Write((long OffsetBytes, ReadOnlyMemory<byte> Bytes)? next) =>
        next is { } write ? new CommitNoteWrite(place.Pv, place.OffsetBytes + write.OffsetBytes, write.Bytes) : null;

    void MarkWritten()
    {
        writer.TookEffect();
        waiting.RemoveRange(0, inFlight);
        inFlight = 0;
    }

    bool IsOpen(JournalRecord.Begun operation) =>
        (writer.State.Open.Contains(operation) || waiting.Contains(operation))
        && !waiting.Any(record => record is JournalRecord.Ended ended && ended.Operation == operation.Operation);
}
