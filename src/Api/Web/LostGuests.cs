using OvirtSpm.Health;

namespace OvirtSpm.Api.Web;

/// <summary>Remembers what each host has watched, because only that host knows its unregistered guests.</summary>
sealed class LostGuests
{
    readonly Dictionary<int, HostReport> last = [];

    /// <returns>The last reports of the hosts that do not answer, with the guests whose disks are still active there.</returns>
    public List<HostReport> Update(PoolState pool)
    {
        var answering = pool.Reports.ToDictionary(report => report.Status.HostId);
        List<HostReport> lost = [];
        foreach (var (id, report) in last.Where(known => !answering.ContainsKey(known.Key)).ToList())
        {
            bool IsActive(GuestDiskReply disk) =>
                pool.Disks is null || pool.Disks.Find(disk.Volume) is { } volume && ActiveHost.Of(volume).Any(user => user.HostId == id);

            lost.Add(last[id] = report with { Guests = [.. report.Guests.Where(guest => guest.Disks.Any(IsActive))] });
        }
        foreach (var (id, report) in answering)
        {
            last[id] = report with { Tasks = [], Backups = [] };
        }
        return lost;
    }
}
