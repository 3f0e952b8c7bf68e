using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>H13: finds the firmware state that belongs to the disks of a stopped guest that is not registered.</summary>
/// <remarks>Each of its hosts has its own files. The right ones are on the host whose last run left the disks as they are.</remarks>
/// <param name="disks">The guest's writable disks.</param>
sealed class LastRun(WorkflowContext context, GuestUserReply guest, List<BackupDisk> disks)
{
    /// <summary>The hosts that did not say whether they have run the guest.</summary>
    readonly HashSet<string> unasked = [];

    /// <param name="node">The node that has exported <paramref name="own"/>.</param>
    /// <returns>The archive of the last run's host, or else this host's with a <see cref="GuestArchive.FirmwareFault"/>.</returns>
    public async Task<GuestArchive> ArchiveAsync(NodeClient node, GuestArchive own)
    {
        var (self, runs) = ((await node.StatusAsync()).Name, await RunsAsync(node));
        // There are several if a later run has not written to the disks.
        var last = runs.Where(run => run.Value).Select(run => run.Key).ToList();
        if (last.Contains(self))
        {
            return own;
        }
        if (last is [var host, ..])
        {
            return await TryExportAsync(host)
                ?? own with { Firmware = FirmwareState.Empty, FirmwareFault = $"lacks the firmware state of its last run, on '{host}'" };
        }
        // No host can prove it, for example after a resize. Outdated keys are worth more than none.
        var (users, silent) = await DependentGuests.InPoolAsync(context.Connect, node, disks[0].Top.Volume);
        var candidates = users.Select(user => user.Host).Union(runs.Keys).Union(silent).Union(unasked);
        var others = candidates.Except([self]).Select(name => $"'{name}'").ToList();
        return others is [] ? own : own with { FirmwareFault = $"may have older firmware state than {string.Join(" or ", others)}" };
    }

    /// <returns>The hosts that have run the guest, each with whether all disks are as it has left them.</returns>
    async Task<Dictionary<string, bool>> RunsAsync(NodeClient node)
    {
        var hosts = (await node.HostsAsync()).Where(host => host.MayAnswer()).Select(host => host.Name).ToList();
        var domains = disks.ToLookup(disk => disk.Url, disk => disk.Top.Volume);
        List<(string Host, bool IsUnchanged)> runs = [];
        foreach (var inDomain in domains)
        {
            async Task<IReadOnlyList<(string, bool)>> AskAsync(NodeClient there) =>
                await there.StepAsync(new DefinitionStep.RanLast($"{guest.Uuid}", [.. inDomain])) is { Names: [var host] } run
                    ? [(host, run.RanLast == true)] : [];
            runs.AddRange(await PoolHosts.CollectAsync(context.Connect, inDomain.Key, hosts, AskAsync, NoteSilence));
        }
        return runs.GroupBy(run => run.Host).ToDictionary(host => host.Key, host => host.Count(run => run.IsUnchanged) == domains.Count);
    }

    void NoteSilence(string host, Refusal failed)
    {
        if (failed.Code == RefusalCode.Unavailable)
        {
            unasked.Add(host);
        }
    }

    /// <returns>Null if that host's libvirt does not have the guest any more.</returns>
    async Task<GuestArchive?> TryExportAsync(string host)
    {
        await using var there = context.Connect(disks[0].Url);
        await there.OnAsync(host);
        return (await there.StepAsync(new DefinitionStep.Export($"{guest.Uuid}"))).Data is { } data ? GuestArchive.Read(data) : null;
    }
}
