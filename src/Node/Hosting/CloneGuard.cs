namespace OvirtSpm.Node.Hosting;

/// <summary>R50: verifies that another host uses this node's storage, and not the original of which it is a clone.</summary>
/// <remarks>
/// Seeing the host renew on this storage is proof, but may take 2 T. A node that has just started therefore requests the host's view of the
/// leases, which every release reports, and looks for its own lease there.
/// </remarks>
/// <param name="readLeasesAt">Queries the node at a URL.</param>
sealed class CloneGuard(Membership membership, Func<string, Task<HeldLeasesReply>> readLeasesAt, TimeProvider clock)
{
    public static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    readonly Lock gate = new();
    readonly Dictionary<int, Attempt> attempts = [];

    /// <summary>Does not wait: starts a check if one is due, and reports the result of the previous one.</summary>
    /// <returns>Null if requests may be sent to the host; otherwise the reason.</returns>
    public Refusal? Objection(HostRecord host) =>
        AttemptFor(host) is not { } attempt ? null : attempt.Check.IsCompletedSuccessfully ? attempt.Check.Result
        : attempt.Previous
            ?? Refusal.Unavailable($"this node is verifying that '{host.Name}' uses the same storage. Try again in a moment.");

    /// <summary>Waits for the first check of a host. Later ones run in the background, so that a silent host delays nothing.</summary>
    public async Task WhenCheckedAsync(HostRecord host, TimeSpan limit)
    {
        var started = clock.GetTimestamp();
        while (AttemptFor(host) is { Previous: null, Check.IsCompleted: false } first && clock.GetElapsedTime(started) < limit)
        {
            await Task.WhenAny(first.Check, Task.Delay(RetryInterval, clock));
        }
    }

    Attempt? AttemptFor(HostRecord host)
    {
        if (host.Host == membership.Identity.HostId || host.Url.Length == 0 || membership.HasSeenWrite(host))
        {
            return null;
        }
        lock (gate)
        {
            var last = attempts.GetValueOrDefault(host.Host);
            var failure = last is { Check.IsCompletedSuccessfully: true } ? last.Check.Result : null;
            return last is null || failure is not null && clock.GetElapsedTime(last.StartedAt) >= RetryInterval
                ? attempts[host.Host] = new Attempt(CheckAsync(host), clock.GetTimestamp(), failure) : last;
        }
    }

    async Task<Refusal?> CheckAsync(HostRecord host)
    {
        var (keeper, self) = (membership.Keeper!, membership.Identity);
        if (await keeper.PeekAsync(host.Host) is { } now && now.Timestamp != keeper.Hosts.Find(host.Host)?.Timestamp)
        {
            return null;
        }
        try
        {
            var before = await keeper.PeekAsync(self.HostId);
            var reported = (await readLeasesAt(host.Url).WaitAsync(QueryTimeout, clock)).Hosts.FirstOrDefault(
                one => one.HostId == self.HostId);
            var isOwnLease = reported?.Name == self.LeaseName && reported.Generation == keeper.Generation;
            return isOwnLease && reported!.Timestamp >= before?.Timestamp ? null : Refusal.Unavailable(
                $"'{host.Name}' at {membership.Identity.Show(host.Url)} uses another copy of {membership.ControlArea.Path}, "
                + "so no request is sent there. "
                + "To recover a disk from a snapshot, stop this node and use 'spm volume export --read-only'.");
        }
        catch (Refusal failed)
        {
            return new Refusal(RefusalCode.Unavailable, failed.Message) { TransportError = failed.TransportError };
        }
        catch (TimeoutException)
        {
            return new Refusal(RefusalCode.Unavailable, $"'{host.Name}' at {membership.Identity.Show(host.Url)} does not respond.")
            {
                TransportError = "timed out",
            };
        }
    }

    sealed record Attempt(Task<Refusal?> Check, long StartedAt, Refusal? Previous);
}
