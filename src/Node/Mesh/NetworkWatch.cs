using Microsoft.Extensions.Logging;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Node.Mesh;

/// <summary>R32: gives <see cref="PeerReach"/> the hosts on the LUN and real probes, and logs what it finds.</summary>
/// <param name="isReachedFrom">See <see cref="HttpClusterTransport.IsReachedFromAsync"/>.</param>
sealed class NetworkWatch(MemberDirectory directory, Func<string, Task<bool>> isReachedFrom, TimeProvider clock, ILogger log)
{
    /// <summary>A large pool is listed more rarely, so that the cost for each host stays the same.</summary>
    static readonly TimeSpan ListingPerHost = TimeSpan.FromMilliseconds(25);

    Dictionary<int, string> urls = [];
    volatile Dictionary<int, TimeSpan?> answeredAt = [];
    TimeSpan? listedAt;

    public PeerReach Reach => field ??= new PeerReach(ProbeAsync);

    public NetworkView? View { get; private set; }

    /// <inheritdoc cref="IPeerMessages.Reaches"/>
    public IReadOnlyDictionary<int, bool> Reaches { get; private set; } = new Dictionary<int, bool>();

    TimeSpan Now => clock.GetElapsedTime(0);

    /// <inheritdoc cref="IPeerMessages.HasJustAnswered"/>
    public bool HasJustAnswered(int host) => Now - answeredAt.GetValueOrDefault(host) < 2 * HostProbes.Interval;

    /// <param name="hasRead">The member records have just been read.</param>
    public void Step(bool hasRead)
    {
        if (hasRead || !(Now - listedAt < urls.Count * ListingPerHost))
        {
            var others = directory.Others();
            (urls, listedAt) = (others.ToDictionary(one => one.Host.Host, one => one.Host.Url), Now);
            Reach.List(directory.Own, others.Select(one => Candidate.Of(one.Host)));
            foreach (var (_, member) in others.Where(_ => hasRead))
            {
                Reach.Read(Now, member.Host, member.Sequence, member.Reached);
            }
        }
        Reach.Step(Now, directory.Spm?.Host);
        var reaches = Reach.Probed.ToDictionary(host => host, host => !Reach.HasFailed(host));
        LogChanges(reaches);
        (View, Reaches) = (Reach.View, reaches);
        answeredAt = Reach.Probed.Where(host => reaches[host]).ToDictionary(host => host, Reach.ProbedAt);
    }

    /// <summary>Discards the findings, so that stale data cannot make an SPM step down.</summary>
    public void Forget() => (View, Reaches, answeredAt) = (null, new Dictionary<int, bool>(), []);

    async Task<ProbeResult> ProbeAsync(int host, bool mustConnectBack)
    {
        var (url, hasFailedBefore) = (urls[host], Reach.HasFailed(host));
        if (!await NodeSocket.AcceptsAsync(url))
        {
            // The table of hosts shows a clean stop only after the next renewal.
            return !hasFailedBefore && await directory.HasLeftAsync(host) ? ProbeResult.Reached : ProbeResult.Failed;
        }
        return !mustConnectBack || await isReachedFrom(url) ? ProbeResult.Reached : ProbeResult.OneWay;
    }

    void LogChanges(Dictionary<int, bool> now)
    {
        var changed = now.Where(host => host.Value != Reaches.GetValueOrDefault(host.Key, true))
            .ToLookup(host => host.Value, host => host.Key);
        foreach (var subject in KnownHost.Subjects([.. changed[true].Order()], directory.DisplayName))
        {
            log.Info($"{subject} reachable over the network again");
        }
        foreach (var subject in KnownHost.Subjects([.. changed[false].Order()], directory.DisplayName))
        {
            log.Warn($"{subject} unreachable over the network: check the power, and the network between the hosts");
        }
    }
}
