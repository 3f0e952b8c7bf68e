using OvirtSpm.Api.Web;

namespace OvirtSpm.Api.Http;

/// <summary>Supplies a node's data to its web UI.</summary>
/// <param name="others">Null if other hosts are not queried.</param>
sealed class NodeWebSource(INodeService node, IOtherHosts? others, IDiskService? disks = null) : IWebSource
{
    const int LastEvents = 15;

    public Task<IReadOnlyList<HostReply>> HostsAsync() => node.HostsAsync();

    public Task<IReadOnlyList<VolumeReply>> VolumesAsync() => node.AskAsync(new ListVolumesRequest());

    public Task<IReadOnlyList<PoolEvent>> EventsAsync() => node.AskAsync(new EventsRequest(Limit: LastEvents));

    public HostReport Own()
    {
        var status = node.Status();
        var spmTasks = status.Role == HostReport.Leading ? node.Tasks.List() : [];
        return new HostReport(
            status, node.Guests(), [.. spmTasks, .. node.GuestTasks?.List() ?? [], .. disks?.Tasks ?? []], node.Backups?.Ages ?? []);
    }

    public async Task<HostReport?> AskAsync(HostReply host)
    {
        if (others is null)
        {
            return null;
        }
        var report = await others.AskAsync(host.Url!);
        // Nodes without --listen all advertise the same address.
        return report.Status.HostId == host.HostId ? report : throw Refusal.Unavailable(
            $"at {host.Url}, '{report.Status.Name}' responds instead.");
    }
}
