using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>H15: tells whether a stopped guest has its disks to itself. Each host is asked once for all disks of a domain.</summary>
sealed class OtherUsers
{
    readonly List<GuestUserReply> others = [];

    /// <summary>The hosts that have not answered.</summary>
    public SortedSet<string> Silent { get; } = new(StringComparer.Ordinal);

    /// <param name="disks">Each disk with a node of its domain.</param>
    /// <exception cref="Refusal">The guest itself is saved on some host.</exception>
    public static async Task<OtherUsers> ReadAsync(WorkflowContext context, IEnumerable<(string Url, DiskSummary Disk)> disks, Guid guest)
    {
        var found = new OtherUsers();
        foreach (var inDomain in disks.GroupBy(one => one.Url, one => one.Disk))
        {
            await using var node = context.Connect(inDomain.Key);
            var hosts = (await node.HostsAsync()).Where(host => host.Url is [_, ..]).ToList();
            List<string> volumes = [.. inDomain.SelectMany(disk => disk.OwnVolumes)];
            var answers = await PoolHosts.AskAsync(context.ConnectAsNode, inDomain.Key,
                hosts.Where(host => host.MayAnswer()).Select(host => host.Name), there => there.UsersAsync(volumes));
            var answered = answers.Where(answer => answer.Value is not null).ToDictionary(answer => answer.Domain, answer => answer.Value!);
            if (answered.Count == 0)
            {
                throw answers.FirstOrDefault()?.Failure ?? Refusal.Unavailable("this node has not joined its pool yet. Try again.");
            }
            found.Silent.UnionWith(hosts.Select(host => host.Name).Except(answered.Keys));
            foreach (var (host, users) in answered)
            {
                found.others.AddRange(users.Where(user => user.Uuid != guest));
                found.RefuseSaved(host, users.FirstOrDefault(user => user.Uuid == guest));
            }
        }
        if (found.Silent.Count > 0)
        {
            context.WarnOnce($"it is unknown whether a guest on {string.Join(", ", found.Silent)} uses this guest's disks too");
        }
        return found;
    }

    /// <returns>The name of another guest that uses the disk or one of its snapshots; null if there is none.</returns>
    public string? Of(DiskSummary disk) => others.Find(user => user.Disks.Any(used => disk.OwnVolumes.Contains(used.Volume ?? "")))?.Name;

    /// <summary>The record stands in for a host that does not answer.</summary>
    void RefuseSaved(string host, GuestUserReply? own)
    {
        var saving = own?.Libvirt == GuestUserReply.Saved ? host : Silent.FirstOrDefault(silent => silent == own?.SavedOn);
        if (saving is not null)
        {
            throw Refusal.Conflict($"guest '{own!.Name}' is saved on '{saving}'. Start it there and shut it down, or discard its memory "
                + $"with {DependentGuests.DiscardAdvice(new(own.Name, saving) { SavedOn = own.SavedOn })}.");
        }
    }
}
