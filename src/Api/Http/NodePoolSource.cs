using OvirtSpm.Health;

namespace OvirtSpm.Api.Http;

/// <summary>Supplies a node's data to its health checks and its web UI.</summary>
/// <param name="others">Null if other hosts are not queried.</param>
sealed class NodePoolSource(INodeService node, IOtherHosts? others, IDiskService? disks = null) : IPoolSource
{
    public Task<IReadOnlyList<HostReply>> HostsAsync() => node.HostsAsync();

    public IReadOnlyList<HostReply> KnownHosts() => node.KnownHosts();

    public Task<IReadOnlySet<int>?> HeldHostIdsAsync() => node.HeldHostIdsAsync();

    public Task<IReadOnlyList<VolumeReply>> VolumesAsync(ListVolumesRequest request) => node.AskAsync(request);

    public Task<IReadOnlyList<PoolEvent>> EventsAsync(EventsRequest request) => node.AskAsync(request);

    public async Task<IReadOnlyList<DefinitionReply>> DefinitionsAsync() =>
        node.Definitions is { } records ? await records.ShowAsync() : [];

    public Task<HostLoadReply?> LoadAsync(HostReply? host) => Refusal.OrNullAsync(async () =>
        (host is null ? node.GuestControl?.LoadAsync(null) : others?.LoadAsync(host.Url!)) is { } load ? await load : null);

    public HostReport Own()
    {
        var status = node.Status();
        var spmTasks = status.Role == HostReport.Leading ? node.Tasks.List() : [];
        return new HostReport(
            status, node.Guests(), [.. spmTasks, .. node.GuestTasks?.List() ?? [], .. disks?.Tasks ?? []], node.Backups?.Ages ?? [])
        {
            BackupRuns = node.Backups?.Runs ?? [],
        };
    }

    public async Task<HostReport?> AskAsync(HostReply host)
    {
        if (others is null)
        {
            return null;
        }
        var report = await others.AskAsync(host.Url!);
        return report with { Status = Checked(report.Status, host) };
    }

    public async Task<StatusReply?> StatusAsync(HostReply host) =>
        others is null ? null : Checked(await others.StatusAsync(host.Url!), host);

    /// <summary>Nodes without --listen all advertise the same address.</summary>
    static StatusReply Checked(StatusReply status, HostReply host) => status.HostId == host.HostId
        ? status : throw Refusal.Unavailable($"at {host.ForUser().Url}, '{status.Name}' responds instead.");
}
