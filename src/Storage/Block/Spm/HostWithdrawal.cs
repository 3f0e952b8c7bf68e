using System.Collections.Concurrent;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Storage.Block.Power;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>R65: asks a host that has lost its storage to withdraw, and reports such a host until it has booted.</summary>
sealed class HostWithdrawal(
    SpmTerm term, Membership membership, IHostFence power, OffWatch? watch, Func<WithdrawnGuests?> guests, TimeProvider clock)
{
    static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(15);

    /// <summary>The boots that are known to have withdrawn, by host id.</summary>
    readonly ConcurrentDictionary<int, HostRecord> withdrawn = [];
    long? checkedAt;

    public IEnumerable<WarningReply> Warnings => withdrawn.Values.OrderBy(host => host.Host).Select(
        host => new WarningReply(WarningReply.Care, Advice.Withdrawn(host.Name)) { Code = ProblemCode.HostWithdrawn, HostId = host.Host });

    /// <summary>A tag does not tell a withdrawal from a power-off, so the nodes of the tagged boots are asked.</summary>
    public async Task CheckAsync()
    {
        if (checkedAt is { } last && clock.GetElapsedTime(last) < CheckEvery)
        {
            return;
        }
        checkedAt = clock.GetTimestamp();
        var records = membership.Keeper!.Hosts.Snapshot().Select(view => membership.RecordOf(view.Id, view.Generation));
        var tagged = records.OfType<HostRecord>().Where(record => FencedBoot.Covers(term.Volumes.Group.Tags, record)).ToList();
        var earlier = withdrawn.Keys.ToList();
        var signs = await Task.WhenAll(tagged.Select(power.ProbeAsync));
        var found = tagged.Where((_, at) => signs[at] == HostSign.HasWithdrawn).ToList();
        found.ForEach(record => withdrawn[record.Host] = record);
        foreach (var host in earlier.Except(found.Select(record => record.Host)))
        {
            withdrawn.TryRemove(host, out _);
        }
    }

    /// <summary>After an outage of a switch or an array, the paths of several hosts are about to return.</summary>
    /// <remarks>The host counts R38's 8 T itself, because the SPM may have seen its last renewal 2 T late.</remarks>
    public async Task RefuseUnlessAloneAsync(KnownHost host)
    {
        if (membership.Keeper!.SteadyFor <= membership.Timing.Expiry)
        {
            throw Refusal.Conflict($"{host} has not withdrawn: the SPM's own storage has only just returned.");
        }
        foreach (var other in Bystanders.Of(host.Id, host.View.Since, term.Domain, membership, watch))
        {
            var limit = LeaseTiming.CloneWatchTime(new[] { other.IoTimeout, membership.Timing.IoTimeout }.Max());
            if (clock.GetElapsedTime(0) - other.Since > limit && await membership.IsUnchangedAsync(other))
            {
                var name = KnownHost.Label(other.Id, membership.RecordOf(other.Id, other.Generation)?.Name);
                throw Refusal.Conflict($"{host} has not withdrawn: {name} is silent too, so their storage may be about to return.");
            }
        }
    }

    /// <param name="endable">Null if an operator has asked.</param>
    /// <param name="commit">Commits the tags of the boots.</param>
    /// <returns>The number of volumes that were released.</returns>
    /// <exception cref="Refusal">The host has not withdrawn.</exception>
    public async Task<int> RunAsync(KnownHost host, IReadOnlyList<Guid>? endable, TimeSpan ioTimeout, Func<List<string>, Task> commit)
    {
        // H1: the boots are read first, so that the one which answers is the newest of them.
        var (record, map) = (host.Record!, await StoredActivations.ReadAsync(term.Domain, host.Id));
        var reply = await AskAsync(record, new WithdrawRequest(record.BootId, endable));
        if (!reply.Withdrawn)
        {
            var refusal = Refusal.Conflict($"{host} has not withdrawn: {reply.Why?.TrimEnd('.')}.");
            throw reply.HasStorage ? refusal.Because(WithdrawReply.StorageWorks) : refusal;
        }
        // H29: the stops come before the tag, which lets their guests restart.
        var settling = LastWrites.AwaitAsync(membership.Keeper!, host.Id, ioTimeout, clock);
        var blocked = await RecordAsync(host, reply.Stops);
        await settling;
        await commit(FencedBoots.TagsOf(record, map));
        withdrawn[host.Id] = record;
        await term.Domain.ReadMetadataAsync();
        // The host may have lost its paths while it had a guest's record in use.
        await RecordAsync(host, blocked);
        return map.Active().Count();
    }

    async Task<WithdrawReply> AskAsync(HostRecord host, WithdrawRequest request)
    {
        try
        {
            return await power.WithdrawAsync(host, request);
        }
        catch (Refusal failed)
        {
            return new(Withdrawn: false, failed.Message);
        }
    }

    async Task<IReadOnlyList<UnsavedStop>> RecordAsync(KnownHost host, IReadOnlyList<UnsavedStop> stops) =>
        guests() is { } records ? await records.RecordAsync(host.Name, stops) : [];
}
