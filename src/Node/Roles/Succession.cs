namespace OvirtSpm.Node.Roles;

/// <summary>Chooses and notifies the next SPM. The notices are only hints; the lease on the LUN decides.</summary>
/// <remarks>
/// Without notices, all hosts would compete for a released lease at their next poll, up to 2 s later. With them, one host prepares in
/// advance and acquires it immediately, while the others defer.
/// </remarks>
sealed class Succession(Membership membership, IPeerNotices peers, TimeProvider clock)
{
    /// <summary>A host that takes longer to reply is treated as not ready.</summary>
    static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(1);

    int Self => membership.Identity.HostId;

    /// <summary>
    /// The other hosts that could become SPM, highest preference first. Among equals, those known to be alive come first.
    /// </summary>
    public IReadOnlyList<HostRecord> Candidates() =>
        [.. Peers().Where(record => !record.Maintenance).OrderByDescending(record => record.Preference)];

    /// <summary>Asks candidates until one is ready, then tells the others who it is. The SPM still serves meanwhile.</summary>
    /// <param name="refusals">Receives the reason of each candidate that is not ready.</param>
    public async Task<HostRecord?> PrepareAsync(int? to, ulong epoch, List<string> refusals, string? why = null)
    {
        foreach (var candidate in Candidates().Where(record => to is null || record.Host == to))
        {
            var notice = new HandOverNotice(HandOverStage.Prepare, Self, epoch, candidate.Host, why);
            var reply = await NotifyAsync(candidate, notice);
            if (reply.Ready)
            {
                await Task.WhenAll(Peers().Where(peer => peer.Host != candidate.Host).Select(peer => NotifyAsync(peer, notice)));
                return candidate;
            }
            refusals.Add($"'{candidate.Name}' is not ready: {reply.Why}");
        }
        return null;
    }

    public Task ReleasedAsync(HostRecord successor, ulong epoch, string? why = null) =>
        NotifyAsync(successor, new HandOverNotice(HandOverStage.Released, Self, epoch, successor.Host, why));

    /// <summary>Announces this host as SPM, so that the others route to it without waiting for their next poll.</summary>
    /// <remarks>Each notice needs a handshake while extends are waiting, so a large pool's other hosts rely on their polls.</remarks>
    public Task TakenAsync(ulong epoch) => Task.WhenAll(
        Peers().Take(Candidate.Leading).Select(peer => NotifyAsync(peer, new HandOverNotice(HandOverStage.Taken, Self, epoch, Self))));

    /// <summary>Requests that the SPM hand its role to this host.</summary>
    /// <exception cref="Refusal">The SPM refused or did not respond.</exception>
    public Task AskAsync(HostRecord leader, string why) => peers.AskForHandOverAsync(leader.Url, new HandOverRequest($"{Self}", why));

    IEnumerable<HostRecord> Peers() => (membership.Keeper?.Hosts.Snapshot() ?? [])
        // A host that has just joined is Unknown until it renews. Include it; its reply shows whether it is ready.
        .Where(host => host.Id != Self && host.State is (HostState.Live or HostState.Unknown)).OrderBy(host => host.State != HostState.Live)
        .Select(host => membership.RecordOf(host.Id, host.Generation)).OfType<HostRecord>().Where(record => record.Url.Length > 0);

    async Task<HandOverNoticeReply> NotifyAsync(HostRecord peer, HandOverNotice notice)
    {
        try
        {
            return await peers.NotifyAsync(peer.Url, notice).WaitAsync(AnswerLimit, clock);
        }
        catch (Refusal refusal)
        {
            return new HandOverNoticeReply(false, refusal.Message);
        }
        catch (TimeoutException)
        {
            return new HandOverNoticeReply(false, $"no answer within {AnswerLimit.TotalSeconds:0.#} s");
        }
    }
}
