using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OvirtSpm.Node.Metrics;

namespace OvirtSpm.Node.Startup;

/// <summary>Counts the peers that present an unknown or wrong key, and logs them at a limited rate.</summary>
sealed class RefusedPeers(NodeMetrics metrics, TimeProvider clock, ILogger log)
{
    static readonly TimeSpan Pace = TimeSpan.FromMinutes(1);

    /// <summary>Bounds the memory used for addresses. Further addresses are counted but not logged.</summary>
    const int MaxAddresses = 100;

    readonly ConcurrentDictionary<string, long> loggedAt = [];

    /// <param name="answers">True if the peer is a server at a host's address; false if it is a client.</param>
    public void Note(string at, bool answers)
    {
        metrics.PeerRefused("key");
        foreach (var expired in loggedAt.Where(entry => clock.GetElapsedTime(entry.Value) >= Pace))
        {
            loggedAt.TryRemove(expired);
        }
        if (loggedAt.ContainsKey(at) || loggedAt.Count >= MaxAddresses)
        {
            return;
        }
        loggedAt[at] = clock.GetTimestamp();
        log.Warn(answers
            ? $"the peer at {at} does not have the key of the expected host, so no requests are sent to it. "
                + "Check whether another program uses that address"
            : $"a peer at {at} claims to be a host of this pool, but its key matches no host: it is refused. "
                + "Check that it uses the same LUN");
    }
}
