using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Adds the archives of libvirt guests to a checkpoint, after the backups of their disks.</summary>
static class GuestBackup
{
    /// <param name="written">The backups that were just written.</param>
    /// <param name="isUnattended">No user would read a warning, so a missing archive is an error.</param>
    public static async Task WriteAsync(
        WorkflowContext context, NodeClient node, string folder, List<BackupManifest> written, bool isUnattended)
    {
        var images = written.ConvertAll(manifest => manifest.Image);
        try
        {
            foreach (var guest in (await node.StepAsync(new(DefinitionAction.Owners, "", Names: images))).Names ?? [])
            {
                if ((await node.StepAsync(new(DefinitionAction.Export, guest))).Data is { } data && GuestArchive.Read(data) is var archive
                    && PortableXml.WritableDisks(archive.Definition).Any(disk => written.Exists(manifest => IsOf(manifest, disk))))
                {
                    var complete = archive with { Disks = BackupsOf(archive, folder) };
                    FileReplacement.Write(
                        GuestArchives.PathOf(folder, archive.Definition.Name), complete.Format(), PrivateFile.Mode, replace: true);
                }
            }
        }
        catch (Refusal absent) when (absent is { IsUnknownRoute: true } or { Code: RefusalCode.Unsupported or RefusalCode.Denied })
        {
            if (context.HasLibvirt && absent.Code == RefusalCode.Denied)
            {
                context.Warn("the backup has no guest definitions, because only an admin can read them");
            }
        }
        catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException)
        {
            var problem = $"{folder} has the disks, but not their guest's definition: {failed.Message}";
            if (isUnattended)
            {
                throw Refusal.Unavailable(problem);
            }
            context.Warn(problem);
        }
    }

    static bool IsOf(BackupManifest backup, DomainDisk disk)
    {
        var hasImage = backup.Image == $"{PortableXml.ImageOf(disk)}";
        if (PortableXml.IsBranchWithoutId(disk))
        {
            return hasImage && backup.Alias == PortableXml.AliasOf(disk);
        }
        return backup.Disk is null ? hasImage : backup.Disk == $"{PortableXml.IdOf(disk)}";
    }

    /// <summary>Takes each disk's newest backup. One in another domain has a checkpoint of its own.</summary>
    static List<ArchivedDisk> BackupsOf(GuestArchive archive, string folder)
    {
        var disks = archive.Definition.Disks.Where(disk => PortableXml.ImageOf(disk) is not null).ToList();
        // A branch that was restored has its former id as its image.
        var images = disks.SelectMany(disk => new[] { $"{PortableXml.ImageOf(disk)}", $"{PortableXml.IdOf(disk)}" }).Distinct().ToList();
        var catalog = new BackupCatalog(Path.GetDirectoryName(folder)!, PlainFile.OpenImage, images);
        return
        [
            .. from disk in disks
               let backup = catalog.All.Where(one => IsOf(one.Manifest, disk))
                   .MaxBy(one => (one.Disk.Alias == PortableXml.AliasOf(disk), one.Folder == folder))
               where backup is not null
               let manifest = backup.Manifest
               select new ArchivedDisk(disk.Target, manifest.Image, manifest.Id, manifest.Checkpoint, Path.GetFileName(backup.File)),
        ];
    }
}
