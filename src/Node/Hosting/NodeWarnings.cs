using OvirtSpm.Formats.Sizes;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Node.Hosting;

/// <summary>Collects the warnings about a node and its pool, each with a severity and the code of its problem.</summary>
static class NodeWarnings
{
    const string Bad = WarningReply.Bad, Care = WarningReply.Care, Note = WarningReply.Note;

    /// <param name="refused">The extends that were refused to this host's guests.</param>
    /// <param name="space">The pool's space; null unless this node is the SPM.</param>
    public static IReadOnlyList<WarningReply> Of(
        HostNode node, GrowthRefusals? refused, PoolSpace? space, IEnumerable<WarningReply> ofAttachments)
    {
        if (node.Halt.Problem is { } reverted)
        {
            // The remedies of all other warnings presume a node that takes part in the pool.
            return [new WarningReply(Bad, reverted) { Code = ProblemCode.StorageReverted }];
        }
        if (node.Withdrawal.Problem is { } withdrawn)
        {
            return [new WarningReply(Care, withdrawn) { Code = ProblemCode.HostWithdrawn, HostId = node.Membership.Identity.HostId }];
        }
        var warnings = new List<WarningReply>();
        var (watchdog, starved) = (node.Membership.Guard.Watchdog, refused?.Warnings() ?? []);
        if (watchdog.IsUnsafe)
        {
            Add(ProblemCode.Watchdog, Care, "no watchdog: a write already queued when this host loses its lease may land late");
        }
        else if (node.Pool is not null && !watchdog.IsArmed)
        {
            Add(ProblemCode.Watchdog, Care,
                $"the watchdog ({watchdog.Name}) is not armed although this host is SPM: see the node's log for the reason. "
                + "A write already queued when this host hangs may land late");
        }
        if (node.SpmRole?.Term?.Fence is { Deposed: { } deposed } fence)
        {
            var generation = node.Membership.Keeper!.Hosts.Find(deposed)?.Generation ?? 0;
            Add(ProblemCode.InterimSpm, Care,
                $"this host is the interim SPM until {KnownHost.Label(deposed, node.Membership.RecordOf(deposed, generation)?.Name)} has "
                + $"stepped down or is proven dead ({fence.InterimOutlook}): thin volumes are extended, and other changes wait");
        }
        Add(ProblemCode.Watchdog, Bad, watchdog.PendingReset);
        Add(ProblemCode.Watchdog, Bad, watchdog.LateReset);
        node.AccessWarnings.ToList().ForEach(opening => Add(ProblemCode.Node, Note, opening));
        if (node.Counters.StaleWrites is > 0 and var stale)
        {
            Add(ProblemCode.LateWrite, Care,
                $"{stale} stale metadata write(s) of a former SPM were found on the LUN and replaced from memory; "
                + "a host is hanging or its storage delays writes");
        }
        Add(ProblemCode.Versions, Bad, node.Gate.Problem);
        Add(ProblemCode.Unreachable, Bad, node.Reach?.Problem);
        if (node.StateProblem() is { } state)
        {
            Add(ProblemCode.Node, Bad, $"{state}; until then, running guests are served, but attaching a disk can fail");
        }
        warnings.AddRange(Unreached(node));
        Add(ProblemCode.Node, Care, node.Messages?.Problem);
        warnings.AddRange(starved);
        Add(ProblemCode.Unreachable, Bad, starved.Count == 0 ? node.Leader.Search.Problem(node.SpmRole?.Leader) : null);
        Add(ProblemCode.Node, Note, node.RemoteAuth?.Problem);
        warnings.AddRange(node.Volumes.Warnings.Select(warning => warning.OrCode(ProblemCode.Storage)));
        warnings.AddRange(ofAttachments.Select(warning => warning.OrCode(ProblemCode.Guest)));
        warnings.AddRange(node.Guests.PauseWarnings);
        foreach (var (asked, watch) in node.Guests.Watches())
        {
            var unwatched = watch.State.IsUnreadable ? $"guest '{asked.Name}' is not being watched: {watch.State.Detail}" : null;
            Add(ProblemCode.Guest, Care, unwatched, asked.Name);
            // An overlay on a read-only volume is harmless: the guest's writes were never meant to reach the pool.
            foreach (var (volume, overlay) in watch.State.Covered
                .Where(covered => node.Volumes.Active.Any(active => active.Volume == $"{covered.Volume}" && !active.ReadOnly)))
            {
                Add(ProblemCode.Guest, Bad,
                    $"guest '{asked.Name}' writes to an external snapshot above volume {volume}, so its newest data is not in the "
                    + $"pool. Merge it with {MergeAdvice(asked, overlay)}; take snapshots with 'spm snapshot create'",
                    asked.Name, [$"{volume}"]);
            }
        }
        Add(ProblemCode.Node, Note, node.SleepWatch?.Problem);
        if (space is { } now && node.Space is { } monitor)
        {
            Add(ProblemCode.Space, monitor.Watch.Level >= SpaceLevel.Reserve ? Bad : Care, SpaceMonitor.Warning(now, monitor.Watch));
        }
        warnings.AddRange(node.Pool?.Warnings ?? node.Volumes.FragmentedDisks);
        if (node.Membership.Keeper?.Hosts.Snapshot()
                .Count(host => host.Id <= HostIdChoice.Last && host.Generation > 0 && !node.Membership.IsForgotten(host)) is { } used
            && VolumeWarnings.IsNear(used, HostIdChoice.Last))
        {
            Add(ProblemCode.Node, Note, $"{used} of the pool's {HostIdChoice.Last} host ids are in use. "
                + "'spm host forget' releases the id of a host that was removed");
        }
        if (space is { Rules.Wrong: { Count: > 0 } wrong })
        {
            Add(ProblemCode.Storage, Care,
                $"damaged tags of the volume group: {string.Join(", ", wrong)}; the safest value is used. 'spm domain set' rewrites them");
        }
        warnings.AddRange(node.SpmRole?.Warnings ?? []);
        warnings.AddRange(node.Loops.Warnings);
        return warnings.ConvertAll(warning => warning.OrCode(ProblemCode.Node));

        void Add(string code, string level, string? text, string? guest = null, IReadOnlyList<string>? volumes = null)
        {
            if (text is not null)
            {
                warnings.Add(new WarningReply(level, text) { Code = code, Guest = guest, Volumes = volumes });
            }
        }
    }

    static string MergeAdvice(WatchGuestRequest guest, string? overlay) => LibvirtAddress.DomainOf(guest.Qmp) is null
        ? "QEMU's block-commit, with that volume as its base-node"
        : Advice.MergeExternalSnapshot(guest.Name, overlay);

    static List<WarningReply> Unreached(HostNode node)
    {
        var hosts = node.Messages?.Reaches.Where(host => !host.Value).Select(host => host.Key) ?? [];
        return UnreachedHosts.Warnings(
            hosts, host => KnownHost.Label(host, RecordOf(host)?.Name),
            host => RecordOf(host) is { } record && node.Volumes.Layers.IsFenced(record));

        HostRecord? RecordOf(int host) =>
            node.Membership.Keeper?.Hosts.Find(host) is { } view ? node.Membership.RecordOf(host, view.Generation) : null;
    }
}
