using System.Threading.Channels;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>The one writer of the volume group. Everything queued goes into one commit; each request gets its own outcome.</summary>
/// <remarks>
/// Group commit: while a commit is on its way to the storage, requests gather; the next commit takes them all.
/// A thousand extends cost one text. R2: the loop awaits its commit, so one metadata write is in flight at most. R6: in between it looks at
/// both headers once a second, because a queued write of a former SPM may land at any time.
/// </remarks>
/// <param name="isSeen">Physical volumes this host sees: only their extents are given. Null: all.</param>
/// <param name="journal">Null where nobody would roll anything forward: a group that is measured, or one in memory.</param>
sealed class PoolWorker(
    MetadataStore store, PoolFence fence, TimeProvider clock, PoolCounters counters, SeenMetadata? seen = null, OperationJournal? journal = null,
    Func<PhysicalVolume, bool>? isSeen = null)
{
    static readonly TimeSpan ScrubInterval = TimeSpan.FromSeconds(1);

    /// <summary>R27: the lease is read again with the next scrub after this long. Each commit reads it anyway (R25).</summary>
    public TimeSpan ConfirmInterval { get; init; } = ScrubInterval;

    /// <summary>More than this in one commit would let a flood delay the answers of those who came first.</summary>
    const int MaxRequestsPerCommit = 1024;

    /// <summary>Null stands for a look at the headers.</summary>
    readonly Channel<PoolRequest?> queue = Queues.Create<PoolRequest?>();
    volatile bool scrubQueued;
    long? confirmed;

    /// <summary>What was last committed and acknowledged.</summary>
    public VolumeGroup Current => store.Current;

    /// <param name="records">R24: for the journal, in the same flush; void unless the change takes effect.</param>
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

    /// <summary>No further requests; those already queued are still served.</summary>
    public void StopAccepting() => queue.Writer.TryComplete();

    /// <summary>Runs until the queue is closed and empty, or the fence closes.</summary>
    public async Task RunAsync()
    {
        using var ended = new CancellationTokenSource();
        var asking = AskForScrubsAsync(ended.Token);
        try
        {
            await WriteAsync();
        }
        finally
        {
            ended.Cancel();
            await asking;
        }
        if (journal is not null && fence.ClosedBecause is null)
        {
            // C8: whoever follows must not find open what has ended.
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

    async Task AskForScrubsAsync(CancellationToken ended)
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
                        counters.Saw(store.Current);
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
                    // R6: what reached the storage is not known; no further write in this epoch. Whoever has an answer already keeps it.
                    Doubt();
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
            // However it ends, everybody who asked gets an answer: a caller that waits for ever holds locks of its own.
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
            // R27: the leader sector, too. A version that a stalled rival wrote back is put right, somebody else's name ends the term.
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
            // A read that failed says nothing about the metadata; the next one comes in a second, and the renewals judge the storage.
        }
    }

    /// <summary>R6, R22: somebody else wrote, nothing of ours is on its way. Restores, adopts, or ends the term.</summary>
    /// <returns>False when the term is over.</returns>
    async Task<bool> SettleAsync(string found)
    {
        if (fence.IsOpen)
        {
            // R35: a successor spares the places of this term's next ordinary texts, but not those of a repair.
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
            seen?.Saw(taken.Group);
            return true;
        }
        if (settled is TakeOverOutcome.Unknown)
        {
            Doubt();
        }
        fence.Close(settled is TakeOverOutcome.EpochNotAbove { EpochOnDisk: var epoch }
            ? $"the metadata on the LUN has epoch {epoch}: another host is SPM"
            : $"another program wrote the metadata: {found}; {settled}");
        return false;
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

    void Doubt()
    {
        counters.Unknown();
        seen?.Doubt();
    }

    async Task CommitAsync(List<PoolRequest> batch)
    {
        for (var attempt = 1; ; attempt++)
        {
            var started = clock.GetTimestamp();
            var draft = new VolumeGroupDraft(store.Current, isSeen);
            var accepted = Apply(batch, draft, out var changed);
            if (!changed)
            {
                var records = accepted.SelectMany(a => a.Request.Records.Where(record => record is not JournalRecord.Answered)).ToList();
                journal?.Later(records);
                // Nothing of the group changes with the first step of what begins so, and that step may come only when this is durable.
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
                // R1: "it is so already" is an acknowledgement, too; after the deadline another host may have changed it.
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
                    seen?.Saw(done.Group);
                    DiagnosticLog.Commits.Debug($"seqno {done.Group.Seqno} took {clock.GetElapsedTime(started).TotalMilliseconds:0.0} ms");
                    counters.Committed(accepted.Count, clock.GetElapsedTime(started));
                    counters.Saw(done.Group);
                    Answer(accepted, edit => new PoolResult.Done(edit, done.Group, fence.Epoch));
                    return;
                case CommitOutcome.ForeignWrite foreign when attempt == 1:
                    // R22: somebody else wrote. Nothing of ours was issued; look, count, adopt what keeps every
                    // segment we acknowledged, and apply the same requests to what is there now.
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
                case CommitOutcome.NotIssued not:
                    // A text that does not fit or would be refused by lvm2 ends these requests, not the term.
                    Answer(accepted, _ => new PoolResult.NotIssued(not.Reason));
                    return;
                case CommitOutcome.Unknown unknown:
                    // R1, R6: the outcome is unknown, nobody is told "done", and this epoch writes no more.
                    Doubt();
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
                // A change that cannot even be computed is its asker's trouble, not that of everybody in the batch.
                edit = new EditOutcome.Refused($"the change cannot be made: {broken.Message}");
            }
            if (edit is EditOutcome.Done or EditOutcome.AlreadyThere)
            {
                // "Already there" may rest on a change of the same batch: it is answered by the same commit.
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
