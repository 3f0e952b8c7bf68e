using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Describes one guest. The number of requests does not depend on the other guests.</summary>
sealed class GuestDescription(WorkflowContext context, WholeGuest guest)
{
    public async Task<IReadOnlyList<GuestSnapshotReply>> SnapshotsAsync()
    {
        var pool = await PoolDisks.ReadAsync(context);
        var list = await GuestSnapshotList.ReadAsync(context, guest, pool.Find);
        return list.All(pool).ConvertAll(snapshot => snapshot.Describe());
    }

    /// <summary>A domain or host that does not answer only leaves gaps.</summary>
    public async Task<GuestInfoReply> InfoAsync()
    {
        var (unfit, judged, running) = (FindUnfitAsync(), JudgeAsync(), FindRunAsync());
        var pool = await PoolDisks.ReadAsync(context, DomainQuery.Timeout);
        var list = GuestSnapshotList.ReadAsync(context, guest, id => pool.WithId(id).FirstOrDefault());
        var drives = await Task.WhenAll(guest.Record.Drives.Select(drive => DescribeAsync(drive, pool, list)));
        var snapshots = (await list).All(pool).ConvertAll(snapshot => snapshot.Describe());
        var verdict = await judged
            ?? new VerdictReply(GuestStates.Unknown, Severity.Unknown, "the domain that has its record does not answer");
        var (run, console) = await running;
        return new(guest.Reply with { State = verdict.State, Reason = verdict.Reason, Verdict = verdict }, drives, snapshots, await unfit)
        {
            Run = run, Console = console,
        };
    }

    async Task<(GuestRunReply? Run, string? Console)> FindRunAsync()
    {
        if (!guest.IsRunning)
        {
            return default;
        }
        var hosts = (await guest.Own.Service.HostsAsync()).Where(host => host.Name == guest.Reply.Host && host.MayAnswer()).ToList();
        var run = (await GuestRunQuery.AskAsync(context, hosts, guest.Name)).Find(one => one.Uuid == guest.Reply.Uuid);
        return run is null ? default : (run, GuestRunQuery.ConsoleOf(context, run, hosts[0]));
    }

    async Task<VerdictReply?> JudgeAsync()
    {
        await using var own = context.ConnectAsNode(guest.Own.Url);
        var others = DomainQuery.AskAsync(context.ConnectAsNode, context.Domains.All.Where(domain => domain.Url != guest.Own.Url),
            node => node.VerdictsAsync(guest.Name), DomainQuery.HealthTimeout);
        List<DefinitionReply> rows = [.. await own.VerdictsAsync(guest.Name), .. (await others).SelectMany(one => one.Value ?? [])];
        return rows.Find(row => row.Uuid == guest.Reply.Uuid) is { } found ? Health.GuestVerdict.AcrossDomains(found, rows).Verdict : null;
    }

    async Task<GuestDriveReply> DescribeAsync(GuestDriveReply drive, PoolDisks pool, Task<GuestSnapshotList> list)
    {
        if (pool.WithId(drive.Disk) is not [var disk, ..])
        {
            var reader = pool.All.FirstOrDefault(one => one.Summary.Snapshots.Any(snapshot => snapshot.Volume == drive.Disk));
            return drive with { Domain = reader?.Domain.Name };
        }
        // The list of all volumes has no present sizes.
        await using var node = context.Connect(disk.Domain.Url);
        var top = await node.AskAsync(new GetVolumeRequest(disk.Top.Volume));
        var below = (await list).Chains.GetValueOrDefault(disk)?.Snapshots.Sum(snapshot => snapshot.AllocatedBytes) ?? 0;
        return drive with
        {
            Name = disk.Name, Domain = disk.Domain.Name, SizeBytes = top.VirtualSizeBytes, UsedBytes = top.AllocatedBytes + below,
        };
    }

    async Task<Dictionary<string, string>> FindUnfitAsync()
    {
        Dictionary<string, string> unfit = [];
        if (guest.Reply.State is DefinitionReply.Moving or DefinitionReply.Damaged)
        {
            return unfit;
        }
        foreach (var host in (await new HostLoads(context, guest.Own.Url).ReadAsync(guest.Reply.Uuid)).Where(host => host.MayAnswer()))
        {
            var objection = guest.Reply.Restart == true ? host.Load?.Objection : null;
            if ((host.Load is null ? "it does not answer, or lacks the guest's domain" : host.Load.Lack ?? objection) is { } why)
            {
                unfit[host.Name] = why;
            }
        }
        return unfit;
    }
}
