using OvirtSpm.Guests.Records;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Runs the changes of a whole guest.</summary>
/// <param name="self">The address of this node's API.</param>
sealed class GuestOperations(string self) : IGuestOperations
{
    public async Task<string> CheckAsync(WorkflowContext context, GuestRequest request)
    {
        switch (request)
        {
            case CloneGuestRequest clone:
                PortabilityCheck.RequireName(clone.Name?.Trim() ?? "");
                break;
            case SnapshotGuestRequest snapshot:
                SnapshotList.Checked(snapshot.Name, "snapshot");
                DiskSteps.CheckQuiesce(snapshot.Quiesce);
                break;
            case RevertGuestRequest { Snapshot: null } or DeleteGuestSnapshotRequest { Snapshot: null }:
                throw Refusal.Invalid("specify the snapshot as 'snapshot'.");
        }
        return (await WholeGuest.ReadAsync(context, self, request.Disk, new RecordStep.Check())).Name;
    }

    public async Task<VolumeReply?> RunAsync(WorkflowContext context, GuestRequest request)
    {
        context = context.WithDomainAt(self);
        var guest = await WholeGuest.ReadAsync(context, self, request.Disk);
        // H34: a disk that virsh has just attached or detached belongs to the guest's newest definition.
        if (await guest.SaveEditsAsync())
        {
            guest = await WholeGuest.ReadAsync(context, self, $"{guest.Reply.Uuid}");
        }
        var (result, top) = (guest.Reply, (VolumeReply?)null);
        switch (request)
        {
            case CloneGuestRequest clone:
                result = await new GuestClone(context, guest, clone).RunAsync();
                break;
            case DeleteGuestRequest deletion:
                await new GuestDeletion(context, guest, deletion).RunAsync();
                break;
            case SnapshotGuestRequest snapshot:
                guest = await new GuestSnapshots(context, guest).DropLostAsync();
                top = await new GuestSnapshots(context, guest).TakeAsync(snapshot.Name.Trim(), snapshot.Quiesce);
                break;
            case DeleteGuestSnapshotRequest merge:
                await new GuestSnapshots(context, guest).DeleteAsync(merge);
                break;
            default:
                guest = await new GuestSnapshots(context, guest).DropLostAsync();
                result = await new GuestRevert(context, guest, (RevertGuestRequest)request).RunAsync();
                break;
        }
        context.Progress.Change(details => details with { Changed = true, Guest = result with { Warnings = null, Kept = null } });
        return top;
    }
}
