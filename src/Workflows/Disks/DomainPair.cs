using OvirtSpm.Node.Offline;
using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Moves and copies volumes from one domain to another, through their nodes.</summary>
/// <param name="from">The address of a node of the source domain.</param>
sealed class DomainPair(WorkflowContext context, string from, string to)
{
    static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(20);

    /// <summary>False for a move into another pool, whose hosts have no definitions with the disk.</summary>
    public bool UpdatesLibvirt { get; init; } = true;

    /// <summary>The user has confirmed that a live move drops the internal snapshots of the top volume.</summary>
    public bool? DropsInternalSnapshots { get; init; }

    /// <param name="needsSnapshots">Refuse a live move if the snapshots cannot move too, instead of leaving them behind.</param>
    public async Task<VolumeReply> MoveAsync(string volume, long bytesPerSecond, bool needsSnapshots = false)
    {
        if (!UpdatesLibvirt)
        {
            await RequireReleasesAsync();
        }
        if (await DefinitionMove.TryRunAsync(context.Connect, from, to, volume) is { } definition)
        {
            return definition;
        }
        await DependentGuests.RefuseSavedAsync(context, from, volume);
        var work = new GuestWork.Move(await TargetAtGuestAsync(volume), bytesPerSecond, needsSnapshots, DropsInternalSnapshots)
        {
            Disks = [volume],
        };
        VolumeReply moved;
        try
        {
            moved = await AcrossFailoversAsync(() => RunningGuest.ChooseAsync(context, from, work,
                live: async running => RunningGuest.ResultOf(await running.FollowAsync()),
                stopped: _ => FetchAsync(new ArrivalRequest("", volume))));
        }
        catch (Refusal gone) when (UpdatesLibvirt && (gone.Code == RefusalCode.NotFound || from == to))
        {
            // The move of an interrupted attempt may have completed, but that attempt has not updated libvirt.
            var there = await TryAskAsync(to, new GetVolumeRequest(volume));
            if (there.Value is { State: "ready" } arrived)
            {
                await RelinkAsync(arrived);
            }
            throw;
        }
        if (UpdatesLibvirt)
        {
            await RelinkAsync(moved);
        }
        return moved;
    }

    /// <summary>Refuses to move a disk to a domain in which another disk has its name.</summary>
    public async Task RefuseNamesakeAsync(string disk, string targetName)
    {
        // The move itself reports an unknown disk or a domain that does not answer.
        var found = await TryAskAsync(from, new GetVolumeRequest(disk));
        if (found.Value is not { Alias: { } name } top)
        {
            return;
        }
        var there = await TryAskAsync(to, ListVolumesRequest.WithoutSizes);
        if (there.Value?.Any(other => other.Alias == name && other.Image != top.Image) == true)
        {
            throw Refusal.Conflict($"disk '{name}' was not moved: a disk with that name already exists in domain '{targetName}'. "
                + "Rename one of them with 'spm disk rename', or use 'spm volume move', which allows a duplicate.")
                .Because(UniqueNames.InUse);
        }
    }

    /// <summary>Copies a template under its own UUID, unless the target has it.</summary>
    public Task<VolumeReply> ReplicateAsync(string template) => AcrossFailoversAsync(() => FetchAsync(new ReplicaRequest("", template)));

    public async Task<VolumeReply> CopyAsync(CreateVolumeRequest request)
    {
        await using var source = CommandPorts.OpenRemoteTransfer(context.Connect, from);
        await using var target = CommandPorts.OpenRemoteTransfer(context.Connect, to);
        return await source.CopyAsync(request, target, context.Progress, context.Stop);
    }

    /// <summary>Updates libvirt's definitions on all hosts of the target domain. The volume has moved even if that fails.</summary>
    public async Task RelinkAsync(VolumeReply moved)
    {
        await using var target = context.Connect(to);
        var hosts = (await target.HostsAsync()).Where(host => host is { Kind: "node", Url.Length: > 0 })
            .ToDictionary(host => $"{host.HostId}", host => host.Name);
        var answers = await PoolHosts.AskAsync(
            context.Connect, to, hosts.Keys, node => node.FollowMoveAsync(new(moved.Volume)), HostTimeout);
        foreach (var (host, _, failure) in answers.Where(answer => answer.Failure is not null))
        {
            context.Warn($"if a libvirt guest on '{hosts[host]}' has the disk {moved.Alias ?? moved.Volume}, run 'spm guest attach' there: "
                + failure!.Message);
        }
    }

    async Task RequireReleasesAsync()
    {
        await using var source = context.Connect(from);
        await using var target = context.Connect(to);
        await Task.WhenAll(source.RequireReleaseAsync(), target.RequireReleaseAsync());
    }

    async Task<VolumeReply> AcrossFailoversAsync(Func<Task<VolumeReply>> attempt)
    {
        await using var source = context.Connect(from);
        await using var target = context.Connect(to);
        return await new FailoverWait([source, target], context.Progress, context.Stop).RunAsync(attempt);
    }

    async Task<VolumeReply> FetchAsync(ArrivalRequest request)
    {
        await using var source = context.Connect(from);
        await using var target = context.Connect(to);
        var status = await source.StatusAsync();
        if (LocalDomain.Is(status.Kind))
        {
            throw Refusal.Unsupported(LocalDomain.NotMoved);
        }
        var (spm, id) = (DomainTransfer.SpmOf(status), new RequestIds(0, Guid.NewGuid()).Next());
        var isPrivate = !target.IsPlain || ThisHost.IsHere(target.Address);
        return await DomainTransfer.RunAsync(
            source, target, request with { From = spm, Request = id }, context.Progress, context.Stop, isPrivate);
    }

    /// <summary>A move needs both domains, so a slow one is awaited for as long as for any other request.</summary>
    Task<Answer<DomainNode, T>> TryAskAsync<T>(string url, IPoolRequest<T> request) =>
        DomainQuery.AskOneAsync(context.Connect, url, node => node.AskAsync(request), Timeout.InfiniteTimeSpan);

    /// <summary>A live move needs the target domain's node on the guest's host, which need not be this one.</summary>
    async Task<string> TargetAtGuestAsync(string volume)
    {
        if (context.Domains.NameAt(to) is not { } name)
        {
            return to;
        }
        await using var source = context.Connect(from);
        int? writer;
        try
        {
            writer = (await source.AskAsync(new ListSnapshotsRequest(volume))).Host;
        }
        catch (Refusal gone) when (gone.Code is RefusalCode.NotFound or RefusalCode.Unsupported)
        {
            // Leave this to the move, which reports the error or completes an interrupted move.
            return to;
        }
        if ((await source.HostsAsync()).FirstOrDefault(host => host.HostId == writer)?.Name is not { } hostName)
        {
            return to;
        }
        await using var target = context.Connect(to);
        var there = (await target.HostsAsync()).FirstOrDefault(host => host.Name == hostName && host.State != "free");
        if (there?.Url is not { } url)
        {
            throw Refusal.Conflict($"the disk is in use on '{hostName}', which has no node of domain '{name}'. Attach it there.");
        }
        // The guest's node uses this address within its own machine.
        return there.RequiresTls ? ShownAddress.WithoutTls(url) : url;
    }
}
