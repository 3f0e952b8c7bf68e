using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary><c>spm backup forget</c>: the hosts stop expecting backups of disks, until the next automatic one.</summary>
sealed class BackupExpectations(WorkflowContext context)
{
    const int DisksPerRequest = 50;

    /// <param name="names">The disks' names or UUIDs; null for all disks.</param>
    /// <returns>The disks whose backups a host has expected.</returns>
    /// <exception cref="Refusal">A disk does not exist, or a running host does not respond.</exception>
    public async Task<List<string>> ForgetAsync(IReadOnlyList<DomainNode> domains, IReadOnlyList<string>? names)
    {
        List<(DomainNode Domain, List<VolumeReply> Volumes)> chosen = [];
        foreach (var domain in domains)
        {
            await using var node = context.Connect(domain.Url);
            var volumes = await node.AskAsync(ListVolumesRequest.WithoutSizes);
            chosen.Add((domain, [.. volumes.Where(volume => names?.Any(name => IsCalled(volume, name)) != false)]));
        }
        var found = chosen.SelectMany(one => one.Volumes).ToList();
        if (names?.FirstOrDefault(name => !found.Exists(volume => IsCalled(volume, name))) is { } unknown)
        {
            throw Refusal.NotFound($"there is no disk '{unknown}', so nothing was changed. See 'spm disk list'.");
        }
        List<string> forgotten = [];
        foreach (var (domain, volumes) in chosen.Where(one => one.Volumes is not []))
        {
            forgotten.AddRange(await ForgetInAsync(domain, volumes, forgetsFailures: names is null));
        }
        return [.. forgotten.Distinct()];
    }

    static bool IsCalled(VolumeReply volume, string name) =>
        volume.Alias == name || volume.Volume == name || (volume.Disk == name && VolumePart.IsTop(volume));

    async Task<List<string>> ForgetInAsync(DomainNode domain, List<VolumeReply> volumes, bool forgetsFailures)
    {
        await using var node = context.Connect(domain.Url);
        var hosts = await node.HostsAsync();
        var own = (await node.StatusAsync()).HostId;
        List<string> forgotten = [];
        foreach (var host in hosts.Where(host => host is { Kind: "node", Url.Length: > 0 }))
        {
            if (!host.MayAnswer())
            {
                context.WarnOnce($"'{host.Name}' does not run. Repeat the command if it expects these backups after its return");
                continue;
            }
            await using var there = context.Connect(domain.Url);
            forgotten.AddRange(await ForgetOnAsync(await there.OnAsync(host.HostId == own ? null : $"{host.HostId}"), volumes));
            if (forgetsFailures)
            {
                await there.ReportAsync(new BackupReport(Disks: null, Succeeded: false, Excluded: true));
            }
        }
        return forgotten;
    }

    static async Task<IEnumerable<string>> ForgetOnAsync(NodeClient host, List<VolumeReply> volumes)
    {
        // The host may know a disk by a former name, so only the image is compared.
        var images = (await host.BackupAgesAsync()).Select(age => age.Disk.Image).ToHashSet();
        var known = volumes.FindAll(volume => images.Contains(volume.Image));
        foreach (var some in known.Select(BackedUpDisk.Of).Distinct().Chunk(DisksPerRequest))
        {
            await host.ReportAsync(new BackupReport(some, Succeeded: false, Excluded: true));
        }
        return known.Where(VolumePart.IsTop).Select(top => top.Alias ?? top.Volume);
    }
}
