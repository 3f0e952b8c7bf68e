using OvirtSpm.Guests.Live;
using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Node.Hosting;

/// <summary>R61: aborts the connections to a host that the storage shows to be gone, and that does not answer a probe.</summary>
/// <remarks>Neither sign suffices: a former SPM completes its requests, and a long transfer outlasts a hiccup of the network.</remarks>
sealed class GoneHosts(
    Membership membership, Func<LeaderRoute> leader, ILiveVolumes volumes, Func<string, Task<bool>> answers, TimeProvider clock)
{
    static readonly TimeSpan Tick = TimeSpan.FromSeconds(1), ProbeAgain = TimeSpan.FromSeconds(5);

    readonly Dictionary<int, (Task Probe, long At)> probes = [];

    /// <summary>The hosts that have lost the SPM role, and are yet to be probed.</summary>
    readonly HashSet<int> deposed = [];
    int? spm;

    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("closing the connections to lost hosts", Tick, StepAsync, stop);

    Task StepAsync()
    {
        var current = leader() is LeaderRoute.There there ? there.HostId : (int?)null;
        if (spm is { } former && former != current)
        {
            deposed.Add(former);
        }
        spm = current;
        if (OpenConnections.IsEmpty)
        {
            deposed.Clear();
            return Task.CompletedTask;
        }
        foreach (var view in membership.Keeper?.Hosts.Snapshot() ?? [])
        {
            if (view.Id == membership.Identity.HostId || membership.RecordOf(view.Id, view.Generation) is not { Url: [_, ..] } record)
            {
                continue;
            }
            if (deposed.Remove(view.Id) || IsDue(view.Id) && SeemsGone(view, record))
            {
                probes[view.Id] = (AbortUnlessAnsweredAsync(record.Url).NoteDefects("probing a lost host"), clock.GetTimestamp());
            }
        }
        return Task.CompletedTask;
    }

    bool IsDue(int host) =>
        !probes.TryGetValue(host, out var last) || last.Probe.IsCompleted && clock.GetElapsedTime(last.At) >= ProbeAgain;

    bool SeemsGone(HostView view, HostRecord record) => view.State == HostState.Free
        || view.UnchangedFor > LeaseTiming.CloneWatchTime(membership.Timing.IoTimeout) || volumes.Claims.IsOff(view.Id)
        || volumes.IsFenced(record);

    async Task AbortUnlessAnsweredAsync(string url)
    {
        if (OpenConnections.LeadTo(url) && !await answers(url))
        {
            OpenConnections.Abort(url);
        }
    }
}
