using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OvirtSpm.Node.Metrics;

namespace OvirtSpm.Node.Startup;

/// <summary>Programs that show the key of no host, or of another one: counted, and said now and then.</summary>
sealed class RefusedPeers(NodeMetrics metrics, TimeProvider clock, ILogger log)
{
    static readonly TimeSpan Pace = TimeSpan.FromMinutes(1);

    /// <summary>Whoever knocks from ever other addresses is not worth more memory.</summary>
    const int MostKnown = 100;

    readonly ConcurrentDictionary<string, long> said = [];

    /// <param name="answers">He answers where a host of the pool should; otherwise he asks.</param>
    public void Note(string at, bool answers)
    {
        metrics.PeerRefused("key");
        foreach (var expired in said.Where(entry => clock.GetElapsedTime(entry.Value) >= Pace))
        {
            said.TryRemove(expired);
        }
        if (said.ContainsKey(at) || said.Count >= MostKnown)
        {
            return;
        }
        said[at] = clock.GetTimestamp();
        log.Warn(answers
            ? $"the peer at {at} does not have the key of the expected host, so no requests are sent to it. "
                + "Check whether another program uses that address"
            : $"a peer at {at} claims to be a host of this pool, but its key matches no host: it is refused. "
                + "Check that it uses the same LUN");
    }
}
