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
        var (unfit, judged) = (FindUnfitAsync(), JudgeAsync());
        var pool = await PoolDisks.ReadAsync(context, DomainQuery.Timeout);
        var list = await GuestSnapshotList.ReadAsync(context, guest, id => pool.WithId(id).FirstOrDefault());
        var drives = await Task.WhenAll(guest.Record.Drives.Select(drive => DescribeAsync(drive, pool, list)));
        var snapshots = list.All(pool).ConvertAll(snapshot => snapshot.Describe());
        var verdict = await judged
            ?? new VerdictReply(GuestStates.Unknown, Severity.Unknown, "the domain that has its record does not answer");
        return new(guest.Reply with { State = verdict.State, Reason = verdict.Reason, Verdict = verdict }, drives, snapshots, await unfit);
    }

    /// <summary>Only the domain that has the guest's record judges it. That is usually this node's.</summary>
    async Task<VerdictReply?> JudgeAsync()
    {
        await using var own = context.ConnectAsNode(guest.Own.Url);
        if (await VerdictOfAsync(own) is { } verdict)
        {
            return verdict;
        }
        var others = context.Domains.All.Where(domain => domain.Url != guest.Own.Url);
        var answers = await DomainQuery.AskAsync(context.ConnectAsNode, others, VerdictOfAsync, DomainQuery.HealthTimeout);
        return answers.Select(answer => answer.Value).FirstOrDefault(found => found is not null);
    }

    async Task<VerdictReply?> VerdictOfAsync(NodeClient node) =>
        (await node.DefinitionsAsync(all: true)).FirstOrDefault(one => one.Uuid == guest.Reply.Uuid)?.Verdict;

    async Task<GuestDriveReply> DescribeAsync(GuestDriveReply drive, PoolDisks pool, GuestSnapshotList list)
    {
        if (pool.WithId(drive.Disk) is not [var disk, ..])
        {
            var reader = pool.All.FirstOrDefault(one => one.Summary.Snapshots.Any(snapshot => snapshot.Volume == drive.Disk));
            return drive with { Domain = reader?.Domain.Name };
        }
        // The list of all volumes has no present sizes.
        await using var node = context.Connect(disk.Domain.Url);
        var top = await node.AskAsync(new GetVolumeRequest(disk.Top.Volume));
        var below = list.Chains.GetValueOrDefault(disk)?.Snapshots.Sum(snapshot => snapshot.AllocatedBytes) ?? 0;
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
