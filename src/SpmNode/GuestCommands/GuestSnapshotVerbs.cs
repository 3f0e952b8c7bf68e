using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm snapshot … --guest</c>.</summary>
/// <param name="url">Null for a command that works on the storage, without a node.</param>
/// <param name="id">From <c>--request</c>, or null.</param>
sealed class GuestSnapshotVerbs(string? url, string guest, string? id, bool asJson, CancellationToken stop)
{
    string Url => url ?? throw Refusal.Invalid("a guest is known only to its node: omit --domain, or specify the disks.");

    WholeGuestCall Call => field ??= new(Url, id, asJson, stop);

    /// <summary>A guest without a record gets a snapshot of its disks only.</summary>
    /// <param name="on">The host of a guest that is not registered; null for this one.</param>
    public async Task<TaskReply> TakeAsync(GuestWork.Snapshot work, string? on)
    {
        try
        {
            if (work.Disks is not [_, ..] && !await IsPartAsync())
            {
                var done = await Call.SendAsync("snapshot", new SnapshotGuestRequest(work.Name, work.Quiesce) { Disk = guest });
                return done with { Guest = done.Details?.Instant };
            }
        }
        catch (Refusal none) when (id is null && HasNoRecord(none))
        {
            DiagnosticLog.Tasks.Debug($"the snapshot has only disks: {none.Message}");
        }
        return await CommandContext.RunAsync("snapshot", asJson, stop, context => DomainRoute.Current is { IsProvisional: true }
            ? new UnrecordedSnapshot(context, Url, on).RunEverywhereAsync(work) : new UnrecordedSnapshot(context, Url, on).RunAsync(work));
    }

    public async Task ListAsync()
    {
        await using var node = TokenClient.OfUser(Url);
        var snapshots = await node.GuestSnapshotsAsync(guest);
        if (asJson)
        {
            Output.WriteJson(snapshots);
            return;
        }
        Output.WriteTable(["SNAPSHOT", "TAKEN", "STATE", "DISKS"], snapshots.Select(one =>
            new[] { one.Name, $"{one.Taken:yyyy-MM-dd HH:mm:ss} UTC", one.State, string.Join(", ", one.Disks) }));
    }

    public async Task RevertAsync(RevertGuestRequest request, bool isConfirmed)
    {
        if (!isConfirmed)
        {
            await Call.ConfirmAsync(async node => LossOf(await node.GuestSnapshotsAsync(guest), request.Snapshot));
        }
        Call.Print(await Call.RunAsync("reverting", request with { Disk = guest }), $"reverted guest '{guest}' to '{request.Snapshot}'");
    }

    public async Task DeleteAsync(DeleteGuestSnapshotRequest request)
    {
        await using var node = TokenClient.OfUser(Url);
        var reply = await CommandContext.OfferDiscardAsync(node, guest, () => Call.RunAsync("merging", request with { Disk = guest }));
        Call.Print(reply, $"deleted snapshot '{request.Snapshot}' of guest '{guest}'");
    }

    /// <summary>A node on local storage keeps no records.</summary>
    static bool HasNoRecord(Refusal refusal) => refusal.Reason == GuestRequest.NotRegistered || refusal.Code == RefusalCode.Unsupported;

    /// <summary>Whether the user has named one of several domains in which the guest has disks.</summary>
    async Task<bool> IsPartAsync()
    {
        if (DomainRoute.Current is not { IsNamed: true, All.Count: > 1, Chosen: { } chosen })
        {
            return false;
        }
        await using var node = TokenClient.OfUser(Url);
        if ((await node.GuestInfoAsync(guest)).Drives.All(drive => drive.ReadOnly || drive.Domain == chosen.Name))
        {
            return false;
        }
        CommandContext.Note($"warning: the snapshot has only the disks in domain '{chosen.Name}'. Omit --domain for the whole guest");
        return true;
    }

    string LossOf(IReadOnlyList<GuestSnapshotReply> snapshots, string name)
    {
        var newer = snapshots.TakeWhile(one => one.Name != name).Select(one => $"'{one.Name}'").ToList();
        if (newer.Count == snapshots.Count)
        {
            throw Refusal.NotFound(
                $"guest '{guest}' has no snapshot '{name}'. 'spm snapshot list --guest {Shell.Word(guest)}' shows its snapshots.");
        }
        var disks = string.Join(", ", snapshots[newer.Count].Disks);
        return $"all changes of guest '{guest}' since '{name}' will be lost (disks: {disks})"
            + (newer is [] ? "" : $", as will the snapshots {string.Join(", ", newer)}");
    }
}
