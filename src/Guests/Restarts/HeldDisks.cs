using System.Collections.Concurrent;
using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Finds the other hosts that have a guest's disks, and passes the loop's order to fence one to each domain's SPM.</summary>
sealed class HeldDisks(AttachmentService disks, DiskSources sources)
{
    /// <summary>Less than the SPM waits for a reply. A fence that takes longer continues, and a later round finds its result.</summary>
    public static readonly TimeSpan FenceWait = TimeSpan.FromSeconds(20);

    readonly LiveHost host = disks.Host;
    readonly ConcurrentDictionary<(string Host, bool OnlyIfOff, bool MaySwitch), SharedRun<Task<string?>>> fences = [];

    /// <summary>Covers all domains of this host. Their fences run together, so that each finds the host still off.</summary>
    public async Task<List<DiskHolder>> AllAsync(DomainXml portable, FenceOrder? fence)
    {
        var nodes = (await sources.ResolveAsync(portable)).Values.Select(disk => disk.Node).Distinct();
        var replies = await Task.WhenAll(nodes.Select(async node => node is null ? await OwnAsync(portable, fence)
            : (await OtherDomains.PassOnAsync(node, new DefinitionStep.Holders("", $"{portable.Root}", fence))).Holders ?? []));
        return [.. replies.SelectMany(holders => holders)];
    }

    public async Task<IReadOnlyList<DiskHolder>> OwnAsync(DomainXml portable, FenceOrder? fence)
    {
        var writable = PortableXml.WritableDisks(portable).Select(disk => disk.Target).ToHashSet();
        HashSet<int> hosts = [];
        foreach (var disk in (await sources.OwnAsync(portable, withWriters: false)).Where(disk => writable.Contains(disk.Target)))
        {
            hosts.UnionWith(await host.Volumes.HoldersAsync(Guid.Parse(disk.Volume!)));
        }
        return await RemainingAsync(hosts, fence);
    }

    /// <returns>Those of the hosts that have not been fenced now.</returns>
    public async Task<IReadOnlyList<DiskHolder>> RemainingAsync(IEnumerable<int> hosts, FenceOrder? fence)
    {
        List<DiskHolder> holders = [];
        foreach (var id in hosts)
        {
            var holder = new DiskHolder((await disks.Peers.NameAsync(id)).Name ?? $"{id}", host.Membership.ControlArea.Uuid);
            if (holder.Host != fence?.Host)
            {
                holders.Add(holder);
            }
            else if (await WhyNotFencedAsync(fence) is { } why)
            {
                holders.Add(holder with { Why = why });
            }
        }
        return holders;
    }

    async Task<string?> WhyNotFencedAsync(FenceOrder order)
    {
        if (host.Volumes.AreFiles)
        {
            return "the file server has not revoked its locks yet";
        }
        var running = fences.GetOrAdd((order.Host, order.OnlyIfOff, order.Withdraw is null), _ => new()).Join(() => FenceAsync(order));
        try
        {
            return await running.WaitAsync(FenceWait, host.Clock);
        }
        catch (TimeoutException)
        {
            return "it is being fenced";
        }
    }

    async Task<string?> FenceAsync(FenceOrder order)
    {
        try
        {
            await host.Spm().AskAsync(new FenceHostRequest { Host = order.Host, OnlyIfOff = order.OnlyIfOff, Withdraw = order.Withdraw });
            return null;
        }
        catch (Exception refused) when (Defects.IsExpected(refused))
        {
            // Only the refusal for a missing fence agent has that advice already.
            var advice = order.Withdraw is null ? Advice.ReleaseHost(order.Host) : Advice.RepairPaths(order.Host);
            return refused is Refusal { Code: RefusalCode.NotFound } ? refused.Message : $"{refused.Message.TrimEnd('.')}. {advice}";
        }
    }
}
