using OvirtSpm.Api.Http;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Disks;

/// <summary>H15: the guests that deleting, moving or detaching would affect. Each host's node supplies its part.</summary>
static class DependentGuests
{
    static readonly TimeSpan UsersTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The guests that use a disk or one of its snapshots, as this node sees them.</summary>
    public static async Task<IReadOnlyList<DefinedGuestReply>> OnHostAsync(INodeService node, DiskSummary disk)
    {
        var self = node.Status().Name;
        var volumes = disk.OwnVolumes;
        if (node.Definitions is not { } definitions)
        {
            // A local domain has no records, and its guests name the volumes in their paths.
            var named = LibvirtFiles.Read("").Where(one => one.Domain.Disks.SelectMany(element => element.Layers)
                .Any(layer => volumes.Exists(LvmDeviceName.Unescape(layer.Path).Contains)));
            var byName = named.GroupBy(one => one.Domain.Name);
            return [.. byName.Select(same => new DefinedGuestReply(same.Key, self) { State = same.Last().State })];
        }
        var users = (await definitions.StepAsync(new DefinitionStep.Users("", volumes))).Users ?? [];
        return
        [
            .. users.Where(user => user.Disks.Any(used => volumes.Contains(used.Volume ?? ""))).Select(user =>
                new DefinedGuestReply(user.Name, user.Libvirt is null ? user.Host ?? self : self)
                {
                    State = user.Libvirt ?? DefinedGuestReply.Registered,
                    HasGenerationId = user.HasGenerationId, SavedOn = user.SavedOn, HasTpm = user.HasTpm,
                    Snapshots = disk.Snapshots.Select(one => one.Volume).Where(one => user.Disks.Any(used => used.Volume == one))
                        .ToList() is [_, ..] read ? read : null,
                }),
        ];
    }

    /// <returns>The guests on all hosts, and the hosts that could not be asked.</returns>
    public static async Task<(List<DefinedGuestReply> Guests, List<string> Unchecked)> InPoolAsync(
        ConnectNode connect, NodeClient node, string disk)
    {
        var hosts = (await node.HostsAsync()).Where(host => host.Url is [_, ..]).ToLookup(host => host.MayAnswer(), host => host.Name);
        var silent = hosts[false].ToList();
        var found = await PoolHosts.CollectAsync(
            connect, node.Address, hosts[true], at => at.DefinitionsAsync(disk), (at, _) => silent.Add(at));
        // The record stands in for a host that does not answer.
        found = found.ConvertAll(one => one.SavedOn is { } saving && silent.Contains(saving)
            ? one with { Host = saving, State = GuestUserReply.Saved } : one);
        found = [.. found.DistinctBy(one => (one.Guest, one.Host, one.State))];
        // Every host reports a registered guest.
        var defined = found.FindAll(one => one.State != DefinedGuestReply.Registered);
        return ([.. defined, .. found.ExceptBy(defined.Select(one => one.Guest), one => one.Guest)], silent);
    }

    /// <summary>A saved guest's memory names the disk's path, and can be restored only on the same volumes.</summary>
    public static async Task RefuseSavedAsync(WorkflowContext context, string url, string disk)
    {
        var guests = await FindOrWarnAsync(context, url, disk, "is saved with a disk that is moved", Timeout.InfiniteTimeSpan);
        if (guests.Find(one => one.State == GuestUserReply.Saved) is { } saved)
        {
            throw RefusalOfSaved(saved, "a move of its disk");
        }
    }

    /// <param name="change">What would make the memory unusable.</param>
    public static Refusal RefusalOfSaved(DefinedGuestReply saved, string change) => Refusal.Conflict(
        $"guest '{saved.Guest}' is saved on '{saved.Host}', and could not resume after {change}. Start it there first, or discard its "
        + $"memory, which is like a power cut, with {DiscardAdvice(saved)}.").Because(GuestRequest.SavedMemory);

    public static string DiscardAdvice(DefinedGuestReply saved) =>
        HostToAsk(saved) is null ? Advice.DiscardMemory(saved.Guest) : $"{Advice.DiscardSavedMemory(saved.Guest)} there";

    /// <returns>Null if any host can discard the memory, because the guest's record has it.</returns>
    public static string? HostToAsk(DefinedGuestReply saved) => saved.SavedOn == saved.Host ? null : saved.Host;

    /// <summary>A merge overwrites the snapshot's volume and deletes the next one, so a guest that names either cannot start.</summary>
    public static async Task RefuseSnapshotReadersAsync(WorkflowContext context, string url, DeleteSnapshotRequest asked)
    {
        var (disk, snapshot) = (asked.Disk, asked.Snapshot);
        var guests = await FindOrWarnAsync(context, url, disk, "is defined with this snapshot", UsersTimeout);
        if (guests.FindAll(one => one.Snapshots is not null) is not [_, ..] readers)
        {
            return;
        }
        await using var client = context.Connect(url);
        var volume = (await client.AskAsync(new ListSnapshotsRequest(disk))).Snapshots
            .FirstOrDefault(one => one.Name == snapshot[(snapshot.LastIndexOf('@') + 1)..] || one.Volume == snapshot)?.Volume;
        var affected = (await client.AskAsync(ListVolumesRequest.WithoutSizes))
            .Where(one => volume is not null && (one.Volume == volume || one.Parent == volume && !asked.Pull));
        foreach (var layer in affected)
        {
            if (readers.Find(one => one.Snapshots!.Contains(layer.Volume)) is (var guest, var host) { State: var state })
            {
                var saved = state != GuestUserReply.Saved ? ""
                    : $" Before that, resume the guest, or discard its memory with {Advice.DiscardSavedMemory(guest)}.";
                throw Refusal.Conflict($"guest '{guest}' on '{host}' is defined with '{layer.Alias ?? layer.Volume}', whose volume "
                    + $"this deletion changes. Run 'spm guest detach {Shell.Names(guest, layer.Volume)}' there first."
                    + saved);
            }
        }
    }

    /// <summary>Without its record, a guest whose disks are in another domain could neither start nor save its firmware state.</summary>
    public static async Task RefuseDetachAsync(ConnectNode connect, string url, string domain)
    {
        var answer = await DomainQuery.AskOneAsync(connect, url, node => node.UsersAsync(), UsersTimeout);
        // A local domain has no records.
        if (answer.Failure is { Code: not RefusalCode.Unsupported } failure)
        {
            throw Refusal.Unavailable($"it is unknown whether guests need domain '{domain}': {failure.Message} If none does, use --force.");
        }
        if (answer.Value?.FirstOrDefault(user => user.IsStoredHere && user.Disks.Any(disk => disk.Volume is null)) is { } guest)
        {
            throw Refusal.Conflict($"domain '{domain}' has the definition of guest '{guest.Name}', which has disks in another domain. "
                + $"Move it there with 'spm volume move {Shell.Name($"{guest.Name}.guest", "--to-domain DOMAIN")}', or use --force.");
        }
    }

    /// <summary>A node that is joining reaches no other host. The change would wait for it, and so must the checks before it.</summary>
    /// <returns>Whether the node has joined during this call.</returns>
    public static async Task<bool> AwaitJoinAsync(WorkflowContext context, string url)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.Stop, Interruption.Signaled);
        for (var (began, hasWaited) = (context.Clock.GetTimestamp(), false); ; hasWaited = true)
        {
            var (_, status, _) = await DomainQuery.AskOneAsync(context.Connect, url, node => node.StatusAsync());
            if (status is not { RestartingSeconds: not null, JoinedSeconds: null })
            {
                return hasWaited && status is not null;
            }
            if (context.Clock.GetElapsedTime(began) > Api.Http.JoinWait.Limit)
            {
                return false;
            }
            await Task.Delay(TimeSpan.FromSeconds(0.25), context.Clock, stop.Token);
        }
    }

    /// <param name="condition">What a guest would have to fulfill for the operation to be refused.</param>
    public static async Task<List<DefinedGuestReply>> FindOrWarnAsync(
        WorkflowContext context, string url, string disk, string condition, TimeSpan timeout)
    {
        var (_, (guests, silent), failure) = await DomainQuery.AskOneAsync(context.Connect, url, async node =>
        {
            var answer = await InPoolAsync(context.Connect, node, disk);
            if (answer.Unchecked is not [])
            {
                // Every host fails for an unknown disk.
                await DiskCatalog.FindAsync(node, disk);
            }
            return answer;
        }, timeout);
        if ((failure is not null || silent is not []) && await AwaitJoinAsync(context, url))
        {
            return await FindOrWarnAsync(context, url, disk, condition, timeout);
        }
        if (failure is null && silent is not [])
        {
            var hosts = string.Join(", ", silent.Select(host => $"'{host}'"));
            context.WarnOnce($"it is unknown whether a guest on {hosts} {condition}, because no answer came from there");
        }
        // The operation itself reports an unknown disk.
        if (failure is { Code: not (RefusalCode.NotFound or RefusalCode.Invalid or RefusalCode.Conflict) })
        {
            context.WarnOnce($"it is unknown whether a guest {condition}: {failure.Message}");
        }
        return failure is null ? guests : [];
    }
}
