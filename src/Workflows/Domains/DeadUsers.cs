namespace OvirtSpm.Workflows.Domains;

/// <summary>F2: in a directory, a dead host's disks count as stopped. The lock of a guest that still runs refuses the change.</summary>
static class DeadUsers
{
    /// <returns>The volumes, without the dead hosts among their users if the domain is a directory.</returns>
    public static async Task<IReadOnlyList<VolumeReply>> RemoveAsync(IStoragePool pool, IReadOnlyList<VolumeReply> volumes)
    {
        if (pool is not NodeClient node || volumes.All(volume => volume.ActiveOn is []))
        {
            return volumes;
        }
        return Remove(volumes, await node.StatusAsync(), await node.HostsAsync());
    }

    /// <inheritdoc cref="RemoveAsync"/>
    public static IReadOnlyList<VolumeReply> Remove(IReadOnlyList<VolumeReply> volumes, StatusReply status, IEnumerable<HostReply> hosts)
    {
        var dead = hosts.Where(host => host.State == "dead").Select(host => (int?)host.HostId).ToHashSet();
        if (status.Kind != "file" || dead.Count == 0)
        {
            return volumes;
        }
        return [.. volumes.Select(volume => Without(volume, dead))];
    }

    static VolumeReply Without(VolumeReply volume, HashSet<int?> dead)
    {
        var users = ActiveHost.Of(volume).Where(user => !dead.Contains(user.HostId)).ToList();
        var names = users.ConvertAll(user => user.Describe(withHostId: true));
        return volume with { ActiveHosts = users is [] ? null : users, ActiveOn = names };
    }
}
