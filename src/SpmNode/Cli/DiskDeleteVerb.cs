using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm disk delete</c> and <c>spm template delete</c>: they show what would be lost, and prompt.</summary>
static class DiskDeleteVerb
{
    public static Command Create(bool isTemplate = false)
    {
        var noun = isTemplate ? "template" : "disk";
        var reference = new Argument<string>(noun) { Description = $"name or UUID, as shown by 'spm {noun} list'" };
        var yes = new Option<bool>("--yes") { Description = "do not prompt for confirmation" };
        var (wipe, discard) = (VolumeVerbs.wipe, VolumeVerbs.discard);
        var what = isTemplate ? "Delete a template that no disk depends on." : "Delete a disk and its snapshots.";
        return DiskCall.Define(new("delete", $"{what} Prompts for confirmation.") { reference, yes, wipe, discard }, async (parsed, call) =>
        {
            var disk = await call.ReadAsync(disks => disks.GetAsync(parsed.GetValue(reference)!));
            if (disk.UncheckedHosts is not [] && call.Target.Url is { } url
                && await DependentGuests.AwaitJoinAsync(CommandContext.Create(stop: call.Stop), url))
            {
                disk = await call.ReadAsync(disks => disks.GetAsync(parsed.GetValue(reference)!));
            }
            if (isTemplate && (await call.AskAsync(new GetVolumeRequest(disk.Volume))).Role != "template")
            {
                throw Refusal.Conflict($"'{disk.Name}' is not a template. 'spm disk delete' deletes a disk.");
            }
            Confirm(disk, disk.DefinedIn is [_, ..] ? await FindDoubleAsync(call, disk) : null, parsed.GetValue(yes));
            // The UUID keeps the request from deleting more than was shown, or another disk that has taken the name.
            var request = new DeleteDiskRequest(parsed.GetValue(wipe), parsed.GetValue(discard)) { Disk = disk.Volume };
            var deleted = (await call.RunAsync("deleting", request)).Deleted!;
            call.Print(deleted, $"deleted {noun} '{disk.Name}', {SizeText.Format(deleted.FreedBytes)} freed");
            var left = disk.Snapshots is [] ? [] : (await call.AskAsync(ListVolumesRequest.WithoutSizes)).Select(volume => volume.Volume);
            SnapshotsOf(disk).IntersectBy(left, one => one.Volume).Select(one => $"snapshot '{one.Name}' is kept for another disk")
                .Concat((deleted.NotDiscarded ?? []).Select(lun => $"{lun} does not support discard"))
                .ToList().ForEach(CommandContext.Note);
        }).In(DomainScope.Of(reference));
    }

    static IEnumerable<DiskSnapshotReply> SnapshotsOf(DiskInfoReply disk) =>
        disk.Snapshots.TakeWhile(one => one.Part != VolumePart.NamedParent);

    /// <returns>The name of another domain that has a disk with the same id.</returns>
    static async Task<string?> FindDoubleAsync(DiskCall call, DiskInfoReply disk)
    {
        var id = (await call.AskAsync(new GetVolumeRequest(disk.Volume))).Disk ?? disk.Image;
        var others = await DiskCatalog.OtherDomainsAsync(CommandContext.Create(), call.Target.Url);
        return others.FirstOrDefault(other => other.Volumes.Any(one => one.State == "ready" && one.DiskId == id)).Domain;
    }

    static void Confirm(DiskInfoReply disk, string? otherDomain, bool isConfirmed)
    {
        if (disk.Protected)
        {
            throw DiskProtection.Refuse(disk.Name, disk.Volume, "cannot be deleted");
        }
        if (disk.Guests is [var running, ..])
        {
            throw Refusal.Conflict($"disk '{disk.Name}' is in use by guest '{running}'. Stop that guest, or detach the disk from it.");
        }
        var names = string.Join(", ", SnapshotsOf(disk).Select(it => $"'{it.Name}'"));
        var snapshots = names.Length == 0 ? "" : $" and its snapshots {names}; a snapshot that another disk needs is kept";
        CommandContext.Note($"this permanently deletes '{disk.Name}' ({SizeText.Format(disk.SizeBytes)}){snapshots}");
        var effect = "and that definition will not start without it";
        if (disk.Snapshots.FirstOrDefault(one => one.Part == VolumePart.NamedParent) is { } parent)
        {
            effect = "and will start on that parent or not at all";
            CommandContext.Note($"its parent '{parent.Name}' is kept, with the content that it had before the overlay was created");
        }
        effect = otherDomain is null ? effect : $"of which domain '{otherDomain}' has another version";
        foreach (var (guest, host) in disk.DefinedIn ?? [])
        {
            CommandContext.Note($"guest '{guest}' on {host} is defined with this disk, {effect}");
        }
        if (disk.UncheckedHosts is not [])
        {
            CommandContext.Note(disk.UncheckedHosts is { } hosts ? $"the guests of {string.Join(", ", hosts)} could not be checked"
                : "without a node, no guests were checked");
        }
        if (!isConfirmed && !Output.Confirm())
        {
            throw Refusal.Conflict("nothing was changed. Use --yes to proceed.");
        }
    }
}
