using OvirtSpm.Guests.Restarts;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Hosts;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Runs the changes of a whole guest, on its own host and under its claim.</summary>
sealed class GuestOperations : IGuestOperations
{
    /// <summary>The guest's host answers once its task has begun, for which it may have to ask a silent host.</summary>
    static readonly TimeSpan ForwardTimeout = TimeSpan.FromSeconds(15);

    public async Task<TaskReply?> TryForwardAsync(WorkflowContext context, GuestRequest request)
    {
        // A restore runs where its backups are. A repeated deletion finds no guest, and is answered from the journal.
        if (request is HoldGuestRequest || await WholeGuest.TryReadAsync(context, request.Disk) is not { } guest
            || await guest.FindOtherHostAsync() is not { } host)
        {
            return null;
        }
        if (request is MigrateGuestRequest && guest.IsRunning)
        {
            MigrationHosts.RequireUpgraded(host);
        }
        try
        {
            await using var node = context.Connect(guest.Own.Url, ForwardTimeout).Toward($"{host.HostId}");
            return await node.BeginAsync(request with { Request = request.Request ?? DiskSteps.NewId() });
        }
        catch (Refusal away) when (!guest.IsRunning && (away.Code == RefusalCode.Unavailable || away.Reason == GuestRequest.NotRegistered))
        {
            return null;
        }
    }

    public async Task<GuestRecordReply?> CheckAsync(WorkflowContext context, GuestRequest request)
    {
        switch (request)
        {
            case CloneGuestRequest clone:
                GuestClones.Check(clone);
                break;
            case RenameGuestRequest rename:
                PortabilityCheck.RequireName(rename.Name?.Trim() ?? "");
                break;
            case SnapshotGuestRequest snapshot:
                SnapshotList.Checked(snapshot.Name, "snapshot");
                DiskSteps.CheckQuiesce(snapshot.Quiesce);
                break;
            case RevertGuestRequest { Snapshot: null } or DeleteGuestSnapshotRequest { Snapshot: null }:
                throw Refusal.Invalid("specify the snapshot as 'snapshot'.");
            case MigrateGuestRequest migration:
                GuestMigration.Check(migration);
                if (await WholeGuest.TryReadAsync(context, request.Disk) is null)
                {
                    return null;
                }
                break;
        }
        return (await context.Own!.Definitions.StepAsync(request.Disk, new RecordStep.Check())).Record;
    }

    public Task<TaskReply?> FindEqualAsync(WorkflowContext context, GuestRecordReply guest, GuestRequest request, string task)
    {
        var found = new WholeGuest(context, guest);
        return new ClaimTaking(context, ClaimOf(found, request, task)).FindEqualAsync(found, isRunning: false);
    }

    public async Task<VolumeReply?> RunAsync(WorkflowContext context, GuestRequest request, string task)
    {
        if (request is MigrateGuestRequest migration && await WholeGuest.TryReadAsync(context, request.Disk) is null)
        {
            await new GuestMigration(context, migration).RunUnregisteredAsync();
            return null;
        }
        var record = (await WholeGuest.ReadAsync(context, request.Disk)).Record;
        var claim = ClaimOf(new(context, record), request, task);
        context = context.ForAttempt(claim.Attempt);
        var (taking, guest) = (new ClaimTaking(context, claim), new WholeGuest(context, record));
        while (guest is { Record.Claims: not null, Attempt: null })
        {
            if (await taking.FindEqualAsync(guest, isRunning: true) is { } same)
            {
                await using var node = context.Connect(guest.Own.Url);
                return (await new DiskRunner(context, node).FollowAsync(same)).Result;
            }
            guest = await taking.TryTakeAsync(guest, changesDisks: request is not DeleteGuestRequest { Disks: false });
        }
        // A migration has no steps on the SPM.
        var isSettled = request is MigrateGuestRequest;
        try
        {
            var top = await CarryOutAsync(context, guest, request, claim.Command);
            isSettled = true;
            return top;
        }
        catch (Refusal refused) when (RequestDeduplicator.IsDefinitive(refused))
        {
            isSettled = true;
            throw;
        }
        finally
        {
            await guest.TryReleaseAsync(isSettled);
        }
    }

    public Task MoveAllAsync(WorkflowContext context, HostGuestsRequest request)
    {
        GuestMigration.Check(request.MigrationTo(null));
        return request is EvacuateHostRequest evacuation ? new Evacuation(context, context.Own!.Url, evacuation).RunAsync()
            : new GuestReturn(context, context.Own!.Url, (ReturnGuestsRequest)request).RunAsync();
    }

    static GuestClaim ClaimOf(WholeGuest guest, GuestRequest request, string task)
    {
        var command = request switch
        {
            CloneGuestRequest clone => $"guest clone {guest.Word} {string.Join(' ', clone.AllNames().Select(Shell.Word))}",
            // The guest gets its new name before the last step, so only its UUID is valid throughout.
            RenameGuestRequest rename => $"guest rename {guest.Reply.Uuid} {Shell.Name(rename.Name.Trim())}",
            DeleteGuestRequest deletion => $"guest delete {guest.Word}{(deletion.Disks ? " --disks" : "")}",
            SnapshotGuestRequest snapshot => $"snapshot create --guest {guest.Word} --name {Shell.Word(snapshot.Name.Trim())}",
            DeleteGuestSnapshotRequest merge => $"snapshot delete --guest {guest.Word} {Shell.Name(merge.Snapshot.Trim())}",
            RevertGuestRequest revert => $"snapshot revert --guest {guest.Word} {Shell.Name(revert.Snapshot.Trim())}",
            MigrateGuestRequest { To: { } to } => $"guest migrate {guest.Word} --to {Shell.Word(to.Trim())}",
            MigrateGuestRequest => $"guest migrate {guest.Word}",
            _ => $"guest restore DIRECTORY {guest.Word} --in-place",
        };
        var copy = (request as CloneGuestRequest)?.AllNames() is [var only] ? only : null;
        return new(DiskRunner.SequenceOf(request)!, (request as HoldGuestRequest)?.Attempt ?? Guid.NewGuid(), $"spm {command}",
            guest.Own.Host, guest.Own.Service.Status().Domain, task, copy);
    }

    static async Task<VolumeReply?> CarryOutAsync(WorkflowContext context, WholeGuest guest, GuestRequest request, string command)
    {
        // H34: a disk that virsh has just attached or detached belongs to the guest's newest definition.
        guest = request is HoldGuestRequest ? guest : await guest.SaveEditsAsync();
        var (result, top, isChanged) = (guest.Reply, (VolumeReply?)null, true);
        switch (request)
        {
            case CloneGuestRequest clone:
                var clones = await new GuestClones(context, guest, clone).RunAsync();
                (result, isChanged) = (clones[0].Guest, clones.Exists(one => one.Changed));
                break;
            case RenameGuestRequest rename:
                result = await new GuestRename(context, guest, rename.Name.Trim(), command).RunAsync();
                isChanged = result.Revision != guest.Reply.Revision;
                break;
            case DeleteGuestRequest deletion:
                await new GuestDeletion(context, guest, deletion, command).RunAsync();
                break;
            case SnapshotGuestRequest snapshot:
                guest = await new GuestSnapshots(context, guest).DropLostAsync();
                top = await new GuestSnapshots(context, guest).TakeAsync(snapshot.Name.Trim(), snapshot.Quiesce);
                break;
            case DeleteGuestSnapshotRequest merge:
                await new GuestSnapshots(context, guest).DeleteAsync(merge);
                break;
            case RevertGuestRequest revert:
                result = await new GuestRevert(context, guest, revert, command).RunAsync();
                break;
            case MigrateGuestRequest migration:
                await new GuestMigration(context, migration).RunAsync(guest);
                return null;
            case HoldGuestRequest when guest.Attempt is not null:
                await AwaitRestoreAsync(context, guest, request.Abandoned);
                break;
        }
        context.Progress.Change(details => details with { Changed = isChanged, Guest = result with { Warnings = null, Kept = null } });
        return top;
    }

    static async Task AwaitRestoreAsync(WorkflowContext context, WholeGuest guest, CancellationToken abandoned)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.Stop, abandoned);
        await Task.Delay(Timeout.Infinite, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        context.Stop.ThrowIfCancellationRequested();
        var now = await WholeGuest.ReadAsync(context, $"{guest.Reply.Uuid}");
        if (now.Reply.State == DefinitionReply.Moving || now.Reply.Revision == guest.Reply.Revision)
        {
            throw Refusal.Unknown($"the command that restored guest '{guest.Name}' has ended before it was complete.");
        }
    }
}
