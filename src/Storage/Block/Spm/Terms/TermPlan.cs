using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Storage.Block.Spm.Terms;

/// <summary>Whether a term is closed, open or interim. That is decided at the takeover; a change takes a new term.</summary>
/// <param name="Tags">The tags that the takeover commits.</param>
/// <param name="WasFalselySuspected">The last deposed SPM turned out to be alive.</param>
sealed record TermPlan(TermTags Tags, bool WasFalselySuspected = false)
{
    static readonly TimeSpan InterimPoll = TimeSpan.FromMilliseconds(500), PolicyPoll = TimeSpan.FromSeconds(2);

    public bool IsInterim => Tags.Spared is not null;

    /// <summary>R36: an interim term is never open.</summary>
    public bool IsOpen => Tags is { Open: not null, Spared: null };

    /// <param name="terms">Null for an offline command, which has waited for the end of an open term and opens none.</param>
    /// <param name="here">The predecessor's text and journal positions; used unless an earlier interim SPM has recorded them.</param>
    public static async Task<TermPlan> CreateAsync(VolumeGroup found, PoolFence fence, OpenTerms? terms, SparedPlaces here)
    {
        if (terms is null)
        {
            return new(TermTags.None);
        }
        var before = TermTags.Parse(found.Tags, found.Epoch);
        var owner = before.Open is { } open ? await terms.JudgeAsync(open, found.Tags) : DeposedOwner.Gone;
        return owner == DeposedOwner.MayWrite ? new(before with { Spared = before.Spared ?? here })
            : new(new(SpaceTags.Parse(found.Tags).IsQuickTakeover ? terms.Own(fence) : null, null),
                owner == DeposedOwner.Resigned && before.Spared is not null);
    }

    /// <returns>Why the tags cannot be set; null when they were.</returns>
    public string? Apply(VolumeGroupDraft draft) =>
        draft.ReplaceVgTags([.. draft.Tags.Where(TermTags.Is)], [.. Tags.ToTags()]) is EditOutcome.Refused refused ? refused.Reason : null;

    /// <returns>Why a new term should replace this one; null when this one has ended first.</returns>
    public async Task<string?> OutdatedAsync(OpenTerms terms, PoolWorker worker, TimeProvider clock, CancellationToken ended)
    {
        while (true)
        {
            await Pause.ForAsync(IsInterim ? InterimPoll : PolicyPoll, clock, ended);
            if (ended.IsCancellationRequested)
            {
                return null;
            }
            var why = IsInterim ? await IsOverAsync(terms, worker) ? "the deposed SPM's term is over" : null
                : worker.Current.Tags.Contains(SpaceTags.QuickTakeoverTag) != IsOpen ? "the takeover mode has changed"
                : IsOpen && terms.Announced!.HasLapsed(clock.GetUtcNow()) ? "no SPM was falsely suspected for an hour" : null;
            if (why is not null)
            {
                return why;
            }
        }
    }

    async Task<bool> IsOverAsync(OpenTerms terms, PoolWorker worker)
    {
        var owner = await terms.JudgeAsync(Tags.Open!, worker.Current.Tags);
        if (owner == DeposedOwner.Gone)
        {
            // Commit this finding: any host can read a resignation, but the next SPM may not have watched the deposed host for long enough
            // to prove it dead.
            await worker.SubmitAsync("end the interim", draft => draft.ChangeVgTags([.. draft.Tags.Where(TermTags.Is)], []));
        }
        return owner != DeposedOwner.MayWrite;
    }
}
