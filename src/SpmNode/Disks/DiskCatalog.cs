using OvirtSpm.SpmNode.Domains;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.SpmNode.Disks;

/// <summary>Finds and describes the disks of a domain.</summary>
/// <param name="warn">Receives the reason why a host's guests are unknown.</param>
sealed class DiskCatalog(IStoragePool pool, Action<string>? warn = null)
{
    /// <returns>The top volume of a disk or template.</returns>
    public async Task<VolumeReply> FindAsync(string disk)
    {
        VolumeReply top;
        try
        {
            top = await pool.AskAsync(new GetVolumeRequest(disk));
        }
        catch (Refusal unknown) when (unknown.Code == RefusalCode.NotFound && unknown.Message.Contains("'spm volume list'"))
        {
            throw Refusal.NotFound($"no disk has the name or UUID '{disk}'. 'spm disk list' shows all disks.");
        }
        return top.Role == "internal"
            ? throw Refusal.Conflict($"'{top.Alias ?? disk}' is a snapshot, not a disk. 'spm snapshot' has the commands for it.")
            : DiskSummary.Of([top]) is [] ? throw Refusal.Conflict($"volume '{top.Alias ?? disk}' is not a disk. See 'spm disk list'.")
            : top;
    }

    /// <param name="volume">The volume that is to get the name.</param>
    /// <returns>The name without surrounding blanks.</returns>
    public async Task<string> CheckNameAsync(string? name, string volume)
    {
        if (string.IsNullOrEmpty(name = name?.Trim()) || name.Contains('@'))
        {
            throw Refusal.Invalid("a disk needs a name without '@', which separates a disk from its snapshot.");
        }
        RefuseTakenName(name, volume, await pool.AskAsync(new ListVolumesRequest()));
        await RefuseNameOnHostAsync(name, volume, (pool as NodeClient)?.Address);
        return name;
    }

    /// <summary>A name addresses a disk in all domains of a host, so it must be free in the others, too.</summary>
    /// <inheritdoc cref="OtherDomainsAsync"/>
    public static async Task RefuseNameOnHostAsync(string name, string volume, string? url)
    {
        foreach (var (domain, volumes) in await OtherDomainsAsync(url))
        {
            RefuseTakenName(name, volume, volumes, $" in domain '{domain}'");
        }
    }

    /// <summary>Lists the volumes of the host's other domains. A domain that does not answer the caller is skipped.</summary>
    /// <param name="url">The address of the disk's own domain; null without a node.</param>
    public static async Task<IEnumerable<(string Domain, IReadOnlyList<VolumeReply> Volumes)>> OtherDomainsAsync(string? url)
    {
        if (url is null || DomainRoute.Current is not { } route || route.NameAt(url) is null)
        {
            return [];
        }
        var answers = await DomainQuery.AskAsync(route.All.Where(one => one.Url != url), node => node.AskAsync(new ListVolumesRequest()));
        return answers.Select(answer => (answer.Domain.Name, answer.Value ?? []));
    }

    /// <param name="volume">The volume that is to get the name.</param>
    public static void RefuseTakenName(string name, string? volume, IEnumerable<VolumeReply> volumes, string where = "")
    {
        if (volumes.Any(other => other is { State: not ("initializing" or "arriving") } && other.Alias == name
            && !other.Volume.Equals(volume, StringComparison.OrdinalIgnoreCase)))
        {
            throw Refusal.Conflict($"a disk named '{name}' already exists{where}. Choose another name.").Because(UniqueNames.InUse);
        }
    }

    public async Task<DiskSummary> SummaryAsync(string disk)
    {
        var top = await FindAsync(disk);
        return DiskSummary.Of(await pool.AskAsync(new ListVolumesRequest())).FirstOrDefault(one => one.Top.Volume == top.Volume)
            ?? throw Refusal.Conflict($"disk '{disk}' has just been changed. Try again.");
    }

    public async Task<IReadOnlyList<DiskInfoReply>> ListAsync() =>
        await DescribeAsync(DiskSummary.Of(await pool.AskAsync(new ListVolumesRequest())));

    public async Task<DiskInfoReply> GetAsync(string disk)
    {
        var found = (await DescribeAsync([await SummaryAsync(disk)]))[0];
        if (pool is not NodeClient node)
        {
            return found;
        }
        var hosts = (await node.HostsAsync()).Where(host => host.Url is { Length: > 0 }).ToLookup(PoolHosts.MayAnswer, host => host.Name);
        var silent = hosts[false].ToList();
        var defined = await PoolHosts.CollectAsync(node, hosts[true], at => at.DefinitionsAsync(found.Volume), (at, _) => silent.Add(at));
        return found with { DefinedIn = defined, UncheckedHosts = silent };
    }

    async Task<List<DiskInfoReply>> DescribeAsync(IReadOnlyList<DiskSummary> disks)
    {
        var running = pool is not NodeClient node ? [] : await PoolHosts.CollectAsync(
            node, disks.SelectMany(disk => disk.Hosts).Select(host => host.Split(", ")[0]), there => there.GuestsAsync(),
            (host, failed) => warn?.Invoke($"warning: the guests of '{host}' are not shown: {failed.Message}"));
        var guests = running.SelectMany(guest => guest.Disks, (guest, disk) => (disk.Volume, guest.Name))
            .ToLookup(use => use.Volume, use => use.Name);
        return [.. disks.Select(disk => new DiskInfoReply(
            disk.Name, disk.Top.Volume, disk.Top.Image, disk.Top is { Role: "template", State: "ready" } ? "template" : disk.Top.State,
            [.. guests[disk.Top.Volume].Distinct()], disk.Hosts, disk.Top.VirtualSizeBytes, disk.UsedBytes, disk.Problems,
            [.. disk.Snapshots.Select(one => new DiskSnapshotReply(
                DiskSummary.SnapshotName(one), one.Volume, one is { HalfMerged: true, State: "ready" } ? "half merged" : one.State,
                one.VirtualSizeBytes, one.AllocatedBytes) { Part = one.Part })],
            disk.Top.Format, disk.Top.Protected == true) { Content = disk.Top.Content })];
    }
}
