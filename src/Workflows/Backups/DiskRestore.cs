using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Writes a verified backup to a domain: as the lost original, as a new disk, or in place of a disk's content.</summary>
/// <param name="alias">From <c>--alias</c>, or null.</param>
/// <param name="format">From <c>--as</c>, or null.</param>
sealed class DiskRestore(WorkflowContext context, BackupManifest backup, ImageSource content, string? alias, string? format)
{

    /// <summary>Whether this host's libvirt definitions follow a disk that returns in another of its domains.</summary>
    public bool UpdatesLibvirt { get; init; }

    /// <summary>From <c>--disk</c>: the name or id by which the user has selected the backup.</summary>
    public string? Selected { get; init; }

    /// <summary>Chooses the UUID of a new volume.</summary>
    public Func<string> NewUuid { get; init; } = () => $"{Guid.NewGuid()}";

    /// <param name="chosen">The destination domain, or null to choose among the host's domains.</param>
    public async Task<VolumeReply> RunAsync(RestoreTarget? chosen, bool inPlace)
    {
        var others = await RestoreTarget.OthersAsync(context, chosen);
        var silent = others.FirstOrDefault(other => other.Value is null)?.Domain.Name;
        var responding = others.Select(other => other.Value).OfType<RestoreTarget>().ToList();
        var replaced = inPlace ? alias ?? RenamedOriginal(chosen is null ? responding : [chosen]) : alias;
        var plan = RestorePlan.For(backup, replaced, inPlace, chosen, responding, silent);
        if (plan is RestorePlan.Replace { Disk: var disk } && alias is null && Selected is not null && !IsSelected(disk))
        {
            var name = disk.Alias ?? disk.Volume;
            throw Refusal.Conflict($"the backup of '{Selected}' belongs to the disk that is now named '{name}'. Nothing was changed. "
                + $"To replace that disk, add --name {Shell.Word(name)}. For a new disk, omit --in-place.");
        }
        var target = (plan as RestorePlan.Replace)?.Home ?? chosen ?? await PlaceAsync(others);
        if (plan is RestorePlan.Recreate && chosen is null)
        {
            // Whether the disk may keep its id also depends on where it goes.
            responding.RemoveAll(other => other.Domain.Domain == target.Domain.Domain);
            if (RestorePlan.For(backup, alias, inPlace, target, responding, silent) is var there and not RestorePlan.Recreate)
            {
                plan = there;
            }
        }
        var isForeign = backup.Domain is not null && responding.Append(target).All(one => one.Domain.Domain != backup.Domain);
        if (inPlace && isForeign && plan is not RestorePlan.Replace)
        {
            context.Warn($"the disk '{alias ?? backup.Alias ?? backup.Image}' was not found, and its domain {backup.Domain} is not "
                + "attached, so it is restored as without --in-place. If that domain still exists, its disk stays as it is");
        }
        if (plan is RestorePlan.Replace { Home.Url: { } url } replace)
        {
            await new StoppedGuestCheck(context, url).BeforeChangeAsync(replace.Disk.Volume, goesBackInTime: true);
        }
        return await ExecuteAsync(plan, target);
    }

    public async Task<VolumeReply> ExecuteAsync(RestorePlan plan, RestoreTarget target)
    {
        if (plan is RestorePlan.Replace replace)
        {
            return await (target.IsLocal ? ReplaceLocalAsync(target, replace.Disk) : ReplaceAsync(target, replace.Disk));
        }
        if (plan is RestorePlan.Recreate recreate)
        {
            return await RecreateAsync(target, recreate);
        }
        var advice = alias is null ? "; 'spm disk rename' gives it a name" : "";
        context.Note($"creating a new disk, because {((RestorePlan.NewDisk)plan).Obstacle}{advice}");
        return await ImportAsync(target, NewVolume(alias) with { Unique = alias is not null });
    }

    bool IsSelected(VolumeReply disk) =>
        Selected is not null && (disk.Alias == Selected || BackupCatalog.IsImage(Selected, disk.DiskId)
            || BackupCatalog.IsImage(Selected, disk.Image));

    /// <returns>The volume of the backup's disk, if that has been renamed, and the user has given its present name or its id.</returns>
    string? RenamedOriginal(IEnumerable<RestoreTarget> domains) => domains.SelectMany(domain => domain.Volumes)
        .FirstOrDefault(one => VolumePart.IsTop(one) && backup.IsCertainlyOf(one) && one.Alias != backup.Alias && IsSelected(one))?.Volume;

    async Task<RestoreTarget> PlaceAsync(Answer<DomainNode, RestoreTarget>[] domains)
    {
        var original = domains.Where(one => one.Value is { } known && known.Domain.Domain == backup.Domain).Select(one => one.Domain);
        var node = await Placement.ChooseAsync(context, [.. domains.Select(one => one.Domain)], [.. original]);
        return await RestoreTarget.ReadAsync(context, null, node.Url, wait: false);
    }

    CreateVolumeRequest NewVolume(string? name, string? formerFormat = null) =>
        new(NewUuid(), null, 0, format ?? (formerFormat == "raw" ? "raw" : "cow"), name, Request: context.NewId());

    async Task<VolumeReply> RecreateAsync(RestoreTarget target, RestorePlan.Recreate plan)
    {
        // R52: a branch returns as an image of its own, under its id.
        var image = backup.DiskId;
        var request = NewVolume(plan.Alias, backup.Format) with
        {
            Image = image, Flat = backup.Flat == true && !target.IsLocal, Unique = alias is not null,
        };
        if (plan.FormerUuid(backup, target.IsLocal) is { } uuid)
        {
            request = request with { Volume = uuid };
        }
        var restored = await ImportAsync(target, request);
        var isNameTaken = plan.Alias is null && backup.Alias is not null;
        context.Note("the original is gone, so the restored disk has its image UUID, and the original's guests will use it"
            + (isNameTaken ? $"; it has no alias, because another disk is named '{backup.Alias}'" : ""));
        if (UpdatesLibvirt && !target.IsLocal && target.Domain.Domain != backup.Domain)
        {
            await RelinkAsync(target, restored);
        }
        return restored;
    }

    /// <summary>
    /// Updates the disk's path, which differs between domains. Only this host is updated: another host may still have the original domain
    /// attached.
    /// </summary>
    async Task RelinkAsync(RestoreTarget target, VolumeReply restored)
    {
        try
        {
            await using var node = context.Connect(target.Url!);
            await node.FollowMoveAsync(new MovedDiskRequest(restored.Volume));
            context.Note("the disk has a new path, so an unregistered guest on another host needs 'spm guest attach' there");
        }
        catch (Refusal failed)
        {
            context.Note($"warning: {failed.Message}");
        }
    }

    async Task<VolumeReply> ReplaceAsync(RestoreTarget home, VolumeReply disk)
    {
        var restored = await ImportAsync(home, NewVolume(null, disk.Format) with { Replaces = disk.Volume });
        if (restored.Image != disk.Image || restored.Snapshot == true)
        {
            throw Refusal.Conflict($"'{disk.Alias ?? disk.Volume}' was not replaced: the SPM was interrupted. "
                + $"The backup is in volume {restored.Volume}; delete that, and repeat the command.");
        }
        NotePrevious(disk.Volume);
        return restored;
    }

    /// <summary>On local storage the disk keeps its volume UUID, so the previous content gets the new one.</summary>
    async Task<VolumeReply> ReplaceLocalAsync(RestoreTarget home, VolumeReply disk)
    {
        var request = NewVolume(null) with { Replaces = disk.Volume };
        var restored = await ImportAsync(home, request);
        if (disk.State != "lost")
        {
            NotePrevious(request.Volume);
        }
        if (restored.Resets == true)
        {
            context.Note("warning: the next activation resets the disk to its template. To keep the restored content, run: "
                + $"spm volume set {Shell.Word(restored.Volume)} --reset off");
        }
        return restored;
    }

    void NotePrevious(string volume) =>
        context.Note($"the previous content is kept until you run: spm disk delete {Shell.Word(volume)}");

    async Task<VolumeReply> ImportAsync(RestoreTarget target, CreateVolumeRequest request)
    {
        await using var pool = target.OpenTransfer(context.Connect);
        try
        {
            return await context.WithBarAsync("restoring", progress => pool.ImportAsync(request, content, progress, context.Stop));
        }
        catch (Refusal busy) when (busy.Code == RefusalCode.Conflict && target.Place is null)
        {
            // The SPM keeps the upload of a killed command, and with it the disk's lock, until the upload times out.
            await using var node = context.Connect(target.Url!);
            if (!(await node.TasksAsync()).Any(task => task is { Kind: "upload", HasEnded: false }))
            {
                throw;
            }
            throw Refusal.Conflict($"{busy.Message} If an earlier restore of this disk was killed, find its upload with "
                + "'spm task list', end it with 'spm task cancel', and repeat this command.").Because(busy.Reason);
        }
    }
}
