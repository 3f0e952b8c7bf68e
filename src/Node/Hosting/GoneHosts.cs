using OvirtSpm.Guests.Live;
using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Node.Hosting;

/// <summary>R61: aborts the connections to a host that the storage shows to be gone, and that does not answer a probe.</summary>
/// <remarks>Neither sign suffices: a former SPM completes its requests, and a long transfer outlasts a hiccup of the network.</remarks>
sealed class GoneHosts(
    Membership membership, Func<LeaderRoute> leader, ILiveVolumes volumes, Func<string, Task<HostSign>> probe, TimeProvider clock)
{
    static readonly TimeSpan Tick = TimeSpan.FromSeconds(1), ProbeAgain = TimeSpan.FromSeconds(5);

    readonly Dictionary<int, (Task Probe, long At)> probes = [];

    (HashSet<(string, int)> Ends, IReadOnlyList<HostRecordPair>? Records, List<int> Hosts) connected = ([], null, []);
    int? spm;

    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("closing the connections to lost hosts", Tick, StepAsync, stop);

    Task StepAsync()
    {
        var current = leader() is LeaderRoute.There there ? there.HostId : (int?)null;
        var deposed = spm == current ? null : spm;
        spm = current;
        foreach (var id in FindConnectedHosts())
        {
            if (membership.Keeper?.Hosts.Find(id) is { } view && membership.RecordOf(id, view.Generation) is { Url: [_, ..] } record
                && (id == deposed || (IsDue(id) && SeemsGone(view, record))))
            {
                var probing = AbortUnlessAnsweredAsync(record.Url, SeemsGone(view, record));
                probes[id] = (probing.NoteDefects("probing a lost host"), clock.GetTimestamp());
            }
        }
        return Task.CompletedTask;
    }

    /// <summary>Looks through the pool's records only when they or the connections have changed.</summary>
    List<int> FindConnectedHosts()
    {
        var (ends, records) = (OpenConnections.Ends(), membership.Records);
        if (records != connected.Records || !ends.SetEquals(connected.Ends))
        {
            var hosts = records.Select(pair => pair.Newest).OfType<HostRecord>().Where(one => one.Host != membership.Identity.HostId);
            connected = (ends, records, [.. hosts.Where(one => ends.Contains(OpenConnections.EndOf(one.Url))).Select(one => one.Host)]);
        }
        return connected.Hosts;
    }

    bool IsDue(int host) =>
        !probes.TryGetValue(host, out var last) || last.Probe.IsCompleted && clock.GetElapsedTime(last.At) >= ProbeAgain;

    bool SeemsGone(HostView view, HostRecord record) => view.State == HostState.Free
        || view.UnchangedFor > LeaseTiming.CloneWatchTime(membership.Timing.IoTimeout) || volumes.Claims.IsOff(view.Id)
        || volumes.IsFenced(record);

    async Task AbortUnlessAnsweredAsync(string url, bool seemsGone)
    {
        var sign = await probe(url);
        // A former SPM whose name does not resolve may still complete its requests over the connections that it has.
        if (sign == HostSign.Silent || sign == HostSign.Unknown && seemsGone)
        {
            OpenConnections.Abort(url);
        }
    }
}
