using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Writes a verified backup to a domain: as the lost original, as a new disk, or in place of a disk's content.</summary>
/// <param name="alias">From <c>--alias</c>, or null.</param>
/// <param name="format">From <c>--as</c>, or null.</param>
sealed class DiskRestore(WorkflowContext context, BackupManifest backup, ImageSource content, string? alias, string? format)
{
    readonly RequestIds ids = new(0, Guid.NewGuid());

    /// <summary>Whether this host's libvirt definitions follow a disk that returns in another of its domains.</summary>
    public bool UpdatesLibvirt { get; init; }

    /// <param name="chosen">The destination domain, or null to choose among the host's domains.</param>
    public async Task<VolumeReply> RunAsync(RestoreTarget? chosen, bool inPlace)
    {
        var others = await RestoreTarget.OthersAsync(context, chosen);
        var all = others.Select(other => other.Value).Prepend(chosen).OfType<RestoreTarget>().ToList();
        var volumes = all.SelectMany(domain => domain.Volumes).ToList();
        if (inPlace && FindDisk(chosen is null ? all : [chosen]) is var (home, disk))
        {
            return await (disk.Protected == true ? throw DiskProtection.Refuse(disk.Alias, disk.Volume, "cannot be replaced")
                : home.IsLocal ? ReplaceLocalAsync(home, disk) : ReplaceAsync(home, disk));
        }
        // Two disks with one id would have the same path.
        var obstacle = volumes.Find(one => backup.IsOf(one) && (VolumePart.IsTop(one) || one.Role == "template")) is { } there
            ? $"'{there.Alias ?? there.Volume}' has the original's image UUID"
            : others.FirstOrDefault(other => other.Value is null) is { } silent
                ? $"the original may still exist in domain '{silent.Domain.Name}', which is attached but does not respond" : null;
        if (inPlace && obstacle is not null)
        {
            throw Refusal.NotFound($"the disk '{alias ?? backup.Alias ?? backup.Image}' was not found, and {obstacle}. "
                + "Name the disk to replace with --alias and --domain, or omit --in-place.");
        }
        if (alias is not null)
        {
            DiskCatalog.RefuseTakenName(alias, null, volumes);
        }
        if (chosen is null)
        {
            var node = await Placement.ChooseAsync(context, [.. others.Select(other => other.Domain)],
                [.. others.Where(other => other.Value is { } one && one.Domain.Domain == backup.Domain).Select(other => other.Domain)]);
            chosen = await RestoreTarget.ReadAsync(context, null, node.Url, wait: false);
        }
        if (obstacle is null)
        {
            return await RecreateAsync(chosen, volumes);
        }
        context.Note($"creating a new disk, because {obstacle}" + (alias is null ? "; 'spm disk rename' gives it a name" : ""));
        return await ImportAsync(chosen, NewVolume(alias) with { Unique = alias is not null });
    }

    CreateVolumeRequest NewVolume(string? name, string? formerFormat = null) =>
        new($"{Guid.NewGuid()}", null, 0, format ?? (formerFormat == "raw" ? "raw" : "cow"), name, Request: ids.Next());

    /// <remarks>A backup of an earlier release has only the image UUID, which a branch shares with its original.</remarks>
    (RestoreTarget Home, VolumeReply Disk)? FindDisk(List<RestoreTarget> domains)
    {
        bool Matches(VolumeReply top) => alias is not null ? top.Alias == alias || top.Volume == alias
            : backup.IsOf(top) && (top.Alias == backup.Alias || top.Volume == backup.Volume);
        return domains.SelectMany(home => home.Volumes.Where(VolumePart.IsTop).Where(Matches).Select(top => (home, top))).ToList() switch
        {
            [] => null,
            [{ top.Format: "tree" }] => throw Refusal.Invalid($"'{alias}' is a container's tree, not a disk."),
            [var only] => only,
            var several => throw Refusal.Invalid($"several disks match: {string.Join(", ", several.Select(one => one.top.Volume))}. "
                + "Give the UUID of the one to replace to --alias."),
        };
    }

    async Task<VolumeReply> RecreateAsync(RestoreTarget target, List<VolumeReply> volumes)
    {
        var isNameTaken = alias is null && backup.Alias is not null && volumes.Exists(one => one.Alias == backup.Alias);
        var request = NewVolume(isNameTaken ? null : alias ?? backup.Alias, backup.Format);
        // R52: a branch returns as an image of its own, under its id.
        var image = backup.Disk ?? backup.Image;
        // On local storage, the volume UUID is the image UUID. Elsewhere, keep the volume UUID too, because NBD guests refer to it.
        var uuid = backup.Volume == image ? null : backup.Volume;
        uuid = target.IsLocal ? image : uuid;
        var restored = await ImportAsync(target, request with
        {
            Volume = uuid is null || volumes.Exists(one => one.Volume == uuid) ? request.Volume : uuid,
            Image = image, Flat = backup.Flat == true && !target.IsLocal, Unique = alias is not null,
        });
        context.Note("the original is gone, so the restored disk has its image UUID"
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
            throw Refusal.Conflict($"'{disk.Alias ?? disk.Volume}' was not replaced: the SPM was interrupted, or runs an earlier release. "
                + $"The backup is in volume {restored.Volume}; delete that, and repeat the command with an up-to-date SPM.");
        }
        NotePrevious(disk.Volume);
        return restored;
    }

    /// <summary>On local storage the disk keeps its volume UUID, so the previous content gets the new one.</summary>
    async Task<VolumeReply> ReplaceLocalAsync(RestoreTarget home, VolumeReply disk)
    {
        var request = NewVolume(null) with { Replaces = disk.Volume };
        VolumeReply restored;
        try
        {
            restored = await ImportAsync(home, request);
        }
        catch (Refusal older) when (older.Code == RefusalCode.Unsupported && disk.Part is null)
        {
            throw Refusal.Unsupported("the domain's node still runs an earlier release. Restart it, and repeat the command.");
        }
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
        context.Note($"the previous content is kept until you run: spm volume delete --with-snapshots {Shell.Word(volume)}");

    async Task<VolumeReply> ImportAsync(RestoreTarget target, CreateVolumeRequest request)
    {
        await using var pool = target.OpenTransfer(context.Connect);
        return await context.WithBarAsync("restoring", progress => pool.ImportAsync(request, content, progress, context.Stop));
    }
}
