using OvirtSpm.Storage.Block.Spm.Recovery;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Storage.Block.Spm.Terms;

/// <summary>One term as SPM: from the takeover commit to the moment the fence closes.</summary>
sealed class SpmTerm : ITerm
{
    SpmTerm(PoolDomain domain, PoolFence fence, PoolWorker worker, VolumeTable volumes, OperationJournal journal)
    {
        (Domain, Fence, Worker, Volumes, Journal, Space) = (domain, fence, worker, volumes, journal, new SpaceRules(volumes));
    }

    public PoolDomain Domain { get; }

    public PoolFence Fence { get; }

    public PoolWorker Worker { get; }

    public VolumeTable Volumes { get; }

    public OperationJournal Journal { get; }

    public uint? Seqno => Worker.Current.Seqno;

    public SpaceRules Space { get; }

    public IReadOnlyList<string> Notes { get; private init; } = [];

    public Task<string?> OutdatedAsync(CancellationToken ended) => Review?.Invoke(ended) ?? Task.FromResult<string?>(null);

    Func<CancellationToken, Task<string?>>? Review { get; init; }

    public Task RunAsync() => Worker.RunAsync();

    /// <param name="what">The start of the error message, such as "volume X was not extended".</param>
    /// <returns>The group as it was committed.</returns>
    public async Task<VolumeGroup> CommitAsync(
        string description, string what, Func<VolumeGroupDraft, EditOutcome> apply, params IEnumerable<JournalRecord> records) =>
        await Worker.SubmitAsync(description, apply, records) is var result && result is PoolResult.Done done
            ? done.Group : throw PoolRefusals.Of(result, what, Worker.Current);

    public void StopAccepting() => Worker.StopAccepting();

    /// <summary>Takes over the pool: reads every metadata copy, commits under the new epoch, and then loads the slots.</summary>
    /// <param name="terms">As in <see cref="TermPlan.CreateAsync"/>.</param>
    public static async Task<TermStart> BeginAsync(
        PoolDomain domain, PoolFence fence, TimeProvider clock, string host, PoolCounters counters, OpenTerms? terms = null)
    {
        using var entry = fence.Enter();
        try
        {
            await (terms?.AnnounceAsync(fence) ?? Task.CompletedTask);
            var (place, notes) = (domain.Journal, new List<string>());
            var expected = domain.Seen.Journaled;
            var opened = await domain.Lun.OpenStoreAsync(clock, host);
            var read = opened is OpenOutcome.Opened { Read: var good } ? good : ((OpenOutcome.Refused)opened).Read;
            if (await domain.RevertCheck.ExamineAsync(read, expected))
            {
                return new TermStart.Failed($"the storage has been reverted: {await domain.Halt.Raised}");
            }
            var before = await place.ReadAsync(read.Group);
            if (await HeaderRescue.RestoreAsync(domain, read, before, fence) is { } rescued)
            {
                notes.Add(rescued);
                opened = await domain.Lun.OpenStoreAsync(clock, host);
                before = await place.ReadAsync((opened as OpenOutcome.Opened)?.Store.Current);
            }
            if (opened is not OpenOutcome.Opened { Store: var store })
            {
                return new TermStart.Failed(((OpenOutcome.Refused)opened).Reason);
            }
            var lost = Lost(before, store.Current, notes.Count > 0);
            var reached = lost is [.., var last] ? new MetadataVersion(last.Position.Epoch, last.Commit!.Value.Seqno) : store.Current.Version;
            if (store.Current.Uuid != domain.Group.Uuid || reached < domain.Seen.Newest)
            {
                return new TermStart.Failed(
                    $"the volume group on the LUN is not the one this node saw before (found {store.Current}, expected " +
                    $"{domain.Seen.Newest}): the device was replaced or restored from a copy (R5)");
            }
            if (domain.MovedSince(store.Current) is { } movedBefore)
            {
                return new TermStart.Failed(movedBefore); // R23: fail before the takeover commit
            }
            var (above, judgedBy) = (0ul, store.Current.Version);
            OperationJournal? journal = null;
            var plan = new TermPlan(TermTags.None);
            switch (await store.TakeOverAsync(fence, domain.Seen.Known, ForeignTextCheck.Lost, async found =>
            {
                // A late header may have landed since the journal was read, which changes the predecessor's last commit.
                if (found.Version != judgedBy)
                {
                    before = await place.ReadAsync(found);
                    lost = Lost(before, found, headersLost: false);
                }
                above = before.HighestEpoch;
                plan = await TermPlan.CreateAsync(found, fence, terms, new SparedPlaces(before.Log?.Header.Sequence ?? 0, store.Texts));
                before = before with { SparedSequence = plan.Tags.Spared?.JournalSequence };
                journal = new OperationJournal(place, fence.Epoch, lost.Count > 0 ? before with { LastHappened = true } : before);
                if (lost.Count > 0)
                {
                    notes.Add(
                        $"{lost.Count} commits after {found.Version} were acknowledged, but their metadata was lost: " +
                        "replayed from the journal (R6b)");
                }
                // R22: the epoch must exceed every epoch in the journal, or the logs of two terms could not be told apart.
                return new TakeOverBasis(
                    journal,
                    above >= fence.Epoch ? $"the journal has a higher epoch, {above}"
                        : before.Later is { } later
                            ? $"{later}. A newer version of this program has been SPM of this pool; upgrade this host" : null,
                    draft => (lost.Count > 0 ? GrantReplay.Apply(draft, lost, clock.GetUtcNow(), host) : null) ?? plan.Apply(draft))
                {
                    Spared = plan.Tags.Spared?.Texts ?? [],
                };
            }))
            {
                case TakeOverOutcome.TakenOver:
                    break;
                case TakeOverOutcome.EpochNotAbove not:
                    return new TermStart.EpochNotAbove(not.EpochOnDisk);
                case TakeOverOutcome.ForeignRefused foreign:
                    return new TermStart.Failed(
                        $"another program wrote the metadata, and the result was rejected: {foreign.Reason}. " +
                        "Restore the previous metadata, or accept the loss by restarting the nodes that remember it.");
                case TakeOverOutcome.NotIssued when above >= fence.Epoch:
                    return new TermStart.EpochNotAbove(above);
                case TakeOverOutcome.NotIssued not:
                    return new TermStart.Failed(not.Reason);
                case TakeOverOutcome.Unknown unknown:
                    fence.Close(unknown.Reason);
                    return new TermStart.Failed(unknown.Reason);
            }
            domain.Seen.ObserveAsSpm(store.Current);
            var worker = new PoolWorker(store, fence, clock, counters, domain.Seen, journal, domain.Devices.CanAllocateOn)
                { ConfirmInterval = domain.Timing.IoTimeout / 2, Reverts = domain.RevertCheck };
            var volumes = await VolumeTable.LoadAsync(domain, worker, fence);
            notes.AddRange(before.Damage.Select(damage => damage.ToString()));
            if (plan.IsInterim)
            {
                var deposed = plan.Tags.Open!.Host;
                (fence.Deposed, fence.InterimLeft) = (deposed, () => terms!.UntilDead(deposed, clock.GetElapsedTime(0)));
            }
            else
            {
                // R54: an interim SPM announces nothing, because its predecessor may still be writing slots.
                await volumes.AnnounceTermAsync();
            }
            await (plan.IsOpen ? terms!.OpenAsync(fence, plan.WasFalselySuspected, clock.GetUtcNow()) : Task.CompletedTask);
            return new TermStart.Begun(new SpmTerm(domain, fence, worker, volumes, journal!)
            {
                Notes = notes, Review = terms is null ? null : ended => plan.OutdatedAsync(terms, worker, clock, ended),
            });
        }
        catch (IOException failed)
        {
            fence.Close(failed.Message);
            return new TermStart.Failed(failed.Message);
        }
    }

    /// <summary>
    /// R6b: the acknowledged commits that are missing from the metadata. None are replayed on a foreign text, which may be intentional
    /// (R22).
    /// </summary>
    static IReadOnlyList<JournalBlock> Lost(JournalReading journal, VolumeGroup found, bool headersLost) =>
        found.HasTripwire ? journal.LostAbove(found.Epoch ?? 0, found.Seqno, headersLost) : [];
}
