using OvirtSpm.Api.Web;

namespace OvirtSpm.Api.Http;

/// <summary>Supplies a node's data to its web UI.</summary>
/// <param name="others">Null if other hosts are not queried.</param>
sealed class NodeSight(INodeService node, IOtherHosts? others) : IPoolSight
{
    const int LastEvents = 15;

    public Task<IReadOnlyList<HostReply>> HostsAsync() => node.HostsAsync();

    public Task<IReadOnlyList<VolumeReply>> VolumesAsync() => node.AskAsync(new ListVolumesRequest());

    public Task<IReadOnlyList<PoolEvent>> EventsAsync() => node.AskAsync(new EventsRequest(Limit: LastEvents));

    public HostLook Own()
    {
        var status = node.Status();
        return new HostLook(status, node.Guests(), status.Role == HostLook.Leading ? node.Tasks.List() : null);
    }

    public async Task<HostLook?> AskAsync(HostReply host)
    {
        if (others is null)
        {
            return null;
        }
        var look = await others.AskAsync(host.Url!);
        // Nodes without --listen all advertise the same address.
        return look.Status.HostId == host.HostId ? look : throw Refusal.Unavailable(
            $"at {host.Url}, '{look.Status.Name}' responds instead.");
    }
}
