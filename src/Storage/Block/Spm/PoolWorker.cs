using System.Threading.Channels;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>The only writer of the volume group metadata. It batches queued requests into one commit; each gets its own outcome.</summary>
/// <remarks>
/// Requests that arrive during a commit share the next one, so a thousand extends cost one metadata text. R2: the loop awaits each commit,
/// so at most one metadata write is in flight. R6: between commits, it checks both headers once a second (a scrub), because a former SPM's
/// late write may land at any time.
/// </remarks>
/// <param name="isSeen">Restricts allocation to the physical volumes that this host can see; null for no restriction.</param>
/// <param name="journal">Null if no recovery is needed, as for a benchmark or an in-memory group.</param>
sealed class PoolWorker(
    MetadataStore store, PoolFence fence, TimeProvider clock, PoolCounters counters, SeenMetadata? seen = null, OperationJournal? journal = null,
    Func<PhysicalVolume, bool>? isSeen = null)
{
    static readonly TimeSpan ScrubInterval = TimeSpan.FromSeconds(1);

    /// <summary>R27: the minimum interval at which scrubs reread the lease. Commits make their own check (R25, R34).</summary>
    public TimeSpan ConfirmInterval { get; init; } = ScrubInterval;

    /// <summary>R57: null for a group that belongs to no domain.</summary>
    public RevertCheck? Reverts { get; init; }

    /// <summary>Limits the batch size, so that a flood of requests does not delay the earliest ones.</summary>
    const int MaxRequestsPerCommit = 1024;

    /// <summary>A null item requests a scrub.</summary>
    readonly Channel<PoolRequest?> queue = Queues.Create<PoolRequest?>();
    volatile bool scrubQueued;
    long? confirmed;

    /// <summary>The metadata of the last acknowledged commit.</summary>
    public VolumeGroup Current => store.Current;

    /// <param name="records">R24: journal records to write with the commit. They are void unless the change takes effect.</param>
    public Task<PoolResult> SubmitAsync(
        string what, Func<VolumeGroupDraft, EditOutcome> apply, params IEnumerable<JournalRecord> records) =>
        SubmitAsync(new PoolRequest(what, apply, [.. records]));

    public async Task<PoolResult> SubmitAsync(PoolRequest request)
    {
        if (!queue.Writer.TryWrite(request))
        {
            return new PoolResult.NotIssued(fence.ClosedBecause ?? "this node is handing over the SPM role");
        }
        return await request.Answer;
    }

    /// <summary>Rejects further requests; those already queued are still served.</summary>
    public void StopAccepting() => queue.Writer.TryComplete();

    /// <summary>Runs until the queue is closed and empty, or the fence closes.</summary>
    public async Task RunAsync()
    {
        using var ended = new CancellationTokenSource();
        var scheduling = ScheduleScrubsAsync(ended.Token);
        try
        {
            await WriteAsync();
        }
        finally
        {
            ended.Cancel();
            await scheduling;
        }
        if (journal is not null && fence.ClosedBecause is null)
        {
            // C8: write the pending records, so that the next SPM does not find completed operations open.
            using var entry = fence.Enter();
            try
            {
                await journal.AppendAsync(fence);
            }
            catch (IOException failed)
            {
                fence.Close($"the journal could not be written: {failed.Message}");
            }
        }
    }

    async Task ScheduleScrubsAsync(CancellationToken ended)
    {
        try
        {
            while (true)
            {
                await Task.Delay(ScrubInterval, clock, ended);
                if (!scrubQueued)
                {
                    scrubQueued = true;
                    queue.Writer.TryWrite(null);
                }
            }
        }
        catch (OperationCanceledException)
        {
        }
    }

    async Task WriteAsync()
    {
        var batch = new List<PoolRequest>();
        try
        {
            while (await queue.Reader.WaitToReadAsync())
            {
                batch.Clear();
                var scrub = false;
                while (batch.Count < MaxRequestsPerCommit && queue.Reader.TryRead(out var request))
                {
                    if (request is null)
                    {
                        scrub = true;
                    }
                    else
                    {
                        batch.Add(request);
                    }
                }
                try
                {
                    using var entry = fence.Enter();
                    if (scrub)
                    {
                        scrubQueued = false;
                        await ScrubAsync();
                        counters.ReportGroup(store.Current);
                        if (journal is not null && batch.Count == 0 && fence.ClosedBecause is null)
                        {
                            await journal.AppendAsync(fence);
                        }
                    }
                    if (batch.Find(request => request.Grown is not null) is { } growing && !await MoveCopyAsync(growing))
                    {
                        batch.Remove(growing);
                    }
                    if (batch.Count > 0)
                    {
                        await CommitAsync(batch);
                    }
                }
                catch (Exception broken)
                {
                    Defects.Note(broken, "a commit");
                    // R6: it is unknown which writes reached the storage, so this epoch writes no more. Requests that were already answered
                    // keep their result.
                    RecordUnknownOutcome();
                    fence.Close($"a commit failed: {broken.Message}");
                    batch.ForEach(request => request.Complete(new PoolResult.Unknown(broken.Message)));
                    throw;
                }
                if (fence.ClosedBecause is not null)
                {
                    break;
                }
            }
        }
        finally
        {
            // Answer every queued request, however the loop exits: a caller that waited forever would never release its locks.
            queue.Writer.TryComplete();
            while (queue.Reader.TryRead(out var late))
            {
                late?.Complete(new PoolResult.NotIssued(fence.ClosedBecause ?? "this node is handing over the SPM role"));
            }
        }
    }

    async Task ScrubAsync()
    {
        try
        {
            if (await fence.ConfirmTermAsync() is not null && fence.ClosedBecause is not null)
            {
                return;
            }
            // R27: check the lease, too. An older version that a stalled host wrote back is repaired; another owner ends the term.
            if (confirmed is not { } before || clock.GetElapsedTime(before) >= ConfirmInterval)
            {
                confirmed = clock.GetTimestamp();
                if (await fence.ConfirmLeaseAsync() is not null && fence.ClosedBecause is not null)
                {
                    return;
                }
            }
            if (await store.ScrubAsync() is { } found)
            {
                await SettleAsync(found);
            }
        }
        catch (IOException)
        {
            // A failed read does not imply bad metadata. The next scrub retries, and lease renewal detects a storage failure.
        }
    }

    /// <summary>
    /// R6, R22: handles a stale or foreign write by restoring this SPM's text, adopting the foreign one, or ending the term. No write of
    /// this SPM is in flight.
    /// </summary>
    /// <returns>False when the term is over.</returns>
    async Task<bool> SettleAsync(string found)
    {
        if (await WhyNotRepairedAsync() is { } why)
        {
            fence.Close(why);
            return false;
        }
        if (fence.IsOpen)
        {
            // R35: an open term must not repair, because a successor avoids only the positions of this term's ordinary texts.
            if (await fence.ConfirmTermAsync() is null)
            {
                Count(found, await store.HasOnlyOwnTextsAsync());
            }
            fence.Close($"the next term repairs the metadata: {found}");
            return false;
        }
        var settled = await store.AdoptForeignAsync(fence, ForeignTextCheck.Lost);
        Count(found, settled is TakeOverOutcome.TakenOver { Restored: true });
        if (settled is TakeOverOutcome.TakenOver taken)
        {
            seen?.Observe(taken.Group);
            return true;
        }
        if (settled is TakeOverOutcome.Unknown)
        {
            RecordUnknownOutcome();
        }
        fence.Close(settled is TakeOverOutcome.EpochNotAbove { EpochOnDisk: var epoch }
            ? $"the metadata on the LUN has epoch {epoch}: another host is SPM"
            : $"another program wrote the metadata: {found}; {settled}");
        return false;
    }

    /// <summary>R57: the text in memory would repeat every later allocation and deletion on the older data.</summary>
    async Task<string?> WhyNotRepairedAsync()
    {
        try
        {
            return Reverts is not null && await Reverts.RunAsync() ? "the storage has been reverted" : null;
        }
        catch (IOException failed)
        {
            return $"the changed metadata could not be examined: {failed.Message}";
        }
    }

    /// <returns>False when the request was answered with a failure.</returns>
    async Task<bool> MoveCopyAsync(PoolRequest request)
    {
        switch (await store.MoveCopyAsync(request.Grown!, fence))
        {
            case CommitOutcome.NotIssued not:
                request.Complete(new PoolResult.Refused(new EditOutcome.Refused(not.Reason)));
                return false;
            case CommitOutcome.Unknown unknown:
                fence.Close(unknown.Reason);
                request.Complete(new PoolResult.Unknown(unknown.Reason));
                return false;
            default:
                return true;
        }
    }

    void Count(string found, bool isStale)
    {
        if (isStale)
        {
            counters.StaleWrite(found);
        }
        else
        {
            counters.ForeignWrite();
        }
    }

    void RecordUnknownOutcome()
    {
        counters.Unknown();
        seen?.NoteUnknownOutcome();
    }

    async Task CommitAsync(List<PoolRequest> batch)
    {
        for (var attempt = 1; ; attempt++)
        {
            var started = clock.GetTimestamp();
            var draft = new VolumeGroupDraft(store.Current, isSeen) { Room = store.Room };
            var accepted = Apply(batch, draft, out var changed);
            if (!changed)
            {
                var records = accepted.SelectMany(a => a.Request.Records.Where(record => record is not JournalRecord.Answered)).ToList();
                journal?.Enqueue(records);
                // An operation that begins without a metadata change may take its first step only after its journal record is durable.
                if (journal is not null && records.Exists(record => record is JournalRecord.Begun) && !await journal.AppendAsync(fence))
                {
                    journal.Withdraw(records);
                    Answer(accepted, _ => new PoolResult.NotIssued(fence.ClosedBecause ?? "the journal was not written: the deadline is too close"));
                    return;
                }
                // R34: a successor that has announced itself may have read the journal already.
                if (await fence.ConfirmTermAsync() is { } deposed)
                {
                    fence.Close(deposed);
                    Answer(accepted, _ => new PoolResult.Unknown(deposed));
                    return;
                }
                // R1: "already in effect" is an acknowledgement, too. After the deadline, another SPM may have changed the metadata.
                Answer(accepted, edit => fence.MayWrite()
                    ? new PoolResult.Done(edit, store.Current, fence.Epoch)
                    : new PoolResult.NotIssued(fence.ClosedBecause ?? "the deadline passed"));
                return;
            }
            DiagnosticLog.Commits.Debug($"committing {accepted.Count} changes in epoch {fence.Epoch}: {Description(batch)}");
            journal?.Stage([.. CommitRecords.Of(draft), .. accepted.SelectMany(a => a.Request.Records)]);
            switch (await store.CommitAsync(draft, fence, Description(batch)))
            {
                case CommitOutcome.Committed done:
                    seen?.Observe(done.Group);
                    DiagnosticLog.Commits.Debug($"seqno {done.Group.Seqno} took {clock.GetElapsedTime(started).TotalMilliseconds:0.0} ms");
                    counters.Committed(accepted.Count, clock.GetElapsedTime(started));
                    counters.ReportGroup(done.Group);
                    Answer(accepted, edit => new PoolResult.Done(edit, done.Group, fence.Epoch));
                    return;
                case CommitOutcome.ForeignWrite foreign when attempt == 1:
                    // R22: another writer changed the metadata, and this commit wrote no header. Restore the metadata, or adopt it if it
                    // keeps every acknowledged segment, and then apply the same requests again.
                    if (!await SettleAsync(foreign.Found))
                    {
                        Answer(accepted, _ => new PoolResult.NotIssued(fence.ClosedBecause!));
                        return;
                    }
                    batch = [.. accepted.Select(a => a.Request)];
                    continue;
                case CommitOutcome.ForeignWrite foreign:
                    fence.Close($"another program keeps writing the metadata: {foreign.Found}");
                    Answer(accepted, _ => new PoolResult.NotIssued(fence.ClosedBecause!));
                    return;
                case CommitOutcome.NotIssued { IsTooLarge: true }:
                    Answer(accepted, _ => new PoolResult.Refused(new EditOutcome.MetadataFull(store.Room.LimitBytes)));
                    return;
                case CommitOutcome.NotIssued not:
                    // A text that lvm2 would reject fails these requests but does not end the term.
                    Answer(accepted, _ => new PoolResult.NotIssued(not.Reason));
                    return;
                case CommitOutcome.Unknown unknown:
                    // R1, R6: the outcome is unknown, so nothing is acknowledged and this epoch writes no more.
                    RecordUnknownOutcome();
                    fence.Close(unknown.Reason);
                    Answer(accepted, _ => new PoolResult.Unknown(unknown.Reason));
                    return;
            }
        }
    }

    static List<(PoolRequest Request, EditOutcome Edit)> Apply(List<PoolRequest> batch, VolumeGroupDraft draft, out bool changed)
    {
        var accepted = new List<(PoolRequest, EditOutcome)>(batch.Count);
        changed = false;
        foreach (var request in batch)
        {
            EditOutcome edit;
            try
            {
                edit = request.Apply(draft);
            }
            catch (Exception broken)
            {
                Defects.Note(broken, "a metadata change");
                // An exception in one edit fails only that request, not the whole batch.
                edit = new EditOutcome.Refused($"the change cannot be made: {broken.Message}");
            }
            if (edit is EditOutcome.Done or EditOutcome.AlreadyThere)
            {
                // "Already there" may depend on another change in this batch, so its reply also waits for the commit.
                accepted.Add((request, edit));
                changed |= edit is EditOutcome.Done;
            }
            else
            {
                request.Complete(new PoolResult.Refused(edit));
            }
        }
        return accepted;
    }

    static void Answer(List<(PoolRequest Request, EditOutcome Edit)> accepted, Func<EditOutcome, PoolResult> result)
    {
        foreach (var (request, edit) in accepted)
        {
            request.Complete(result(edit));
        }
    }

    static string Description(List<PoolRequest> batch) =>
        batch.Count == 1 ? $"Write from spm: {batch[0].What}." : $"Write from spm: {batch[0].What} and {batch.Count - 1} more.";
}
