using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Block.Power;

/// <summary>Finds the hosts with disks in use that have left the network after their node was stopped. Nothing proves them off.</summary>
sealed class StoppedHosts(PoolDomain domain, Membership membership, IHostFence power, TimeProvider clock)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    /// <summary>A stopped node activates nothing, so a map that was empty once is not read again.</summary>
    readonly HashSet<(int Host, ulong Generation)> empty = [];
    long? checkedAt;

    public IReadOnlyList<WarningReply> Warnings { get; private set; } = [];

    public async Task CheckAsync()
    {
        if (checkedAt is { } last && clock.GetElapsedTime(last) < Interval)
        {
            return;
        }
        checkedAt = clock.GetTimestamp();
        List<HostRecord> stopped = [];
        var hosts = membership.Keeper!.Hosts.Snapshot();
        foreach (var view in hosts.Where(view => view is { State: HostState.Free, Id: < OfflineHostIds.First }))
        {
            if (empty.Contains((view.Id, view.Generation)) || membership.RecordOf(view.Id, view.Generation) is not { Url: [_, ..] } record)
            {
                continue;
            }
            if (!FencedBoot.Covers(domain.Latest.Tags, record) && (await StoredActivations.ReadAsync(domain, view.Id)).Active().Any())
            {
                stopped.Add(record);
                continue;
            }
            empty.Add((view.Id, view.Generation));
        }
        var signs = await Task.WhenAll(stopped.Select(power.ProbeAsync));
        Warnings = [.. stopped.Where((_, at) => signs[at] is HostSign.Silent or HostSign.Unknown).Select(Warning)];
    }

    static WarningReply Warning(HostRecord host) => new(WarningReply.Bad, $"'{host.Name}' has disks in use, its node is stopped, and its "
        + $"machine does not answer. {Advice.ReleaseHost(host.Name)}")
    {
        Code = ProblemCode.HostLostWithDisks, HostId = host.Host,
    };
}
