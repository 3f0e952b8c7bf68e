using OvirtSpm.Guests.Backups;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary>Adds the archives of libvirt guests to a checkpoint, after the backups of their disks.</summary>
static class GuestBackup
{
    /// <param name="images">The disks that were just backed up.</param>
    /// <param name="isUnattended">No user would read a warning, so a missing archive is an error.</param>
    public static async Task WriteAsync(NodeClient node, string folder, List<string> images, bool isUnattended)
    {
        try
        {
            foreach (var guest in (await node.StepAsync(new(DefinitionAction.Owners, "", Names: images))).Names ?? [])
            {
                if ((await node.StepAsync(new(DefinitionAction.Export, guest))).Data is { } data && GuestArchive.Read(data) is var archive
                    && PortableXml.WritableDisks(archive.Definition).Any(disk => images.Contains($"{PortableXml.ImageOf(disk)}")))
                {
                    var complete = archive with { Disks = BackupsOf(archive, folder) };
                    FileReplacement.Write(
                        GuestArchives.PathOf(folder, archive.Definition.Name), complete.Format(), PrivateFile.Mode, replace: true);
                }
            }
        }
        catch (Refusal absent) when (absent is { IsUnknownRoute: true } or { Code: RefusalCode.Unsupported or RefusalCode.Denied })
        {
            DefinitionVerbs.Warn(LibvirtSetup.HasHook && absent.Code == RefusalCode.Denied
                ? ["the backup has no guest definitions, because only an admin can read them"] : []);
        }
        catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException)
        {
            var problem = $"{folder} has the disks, but not their guest's definition: {failed.Message}";
            DefinitionVerbs.Warn(isUnattended ? throw Refusal.Unavailable(problem) : problem);
        }
    }

    /// <summary>Takes each disk's newest backup. One in another domain has a checkpoint of its own.</summary>
    static List<ArchivedDisk> BackupsOf(GuestArchive archive, string folder)
    {
        var disks = archive.Definition.Disks.Where(disk => PortableXml.ImageOf(disk) is not null).ToList();
        var catalog = new BackupCatalog(
            Path.GetDirectoryName(folder)!, PlainFile.OpenImage, disks.ConvertAll(disk => $"{PortableXml.ImageOf(disk)}"));
        return
        [
            .. from disk in disks
               let backup = catalog.All.Where(one => one.Manifest.Image == $"{PortableXml.ImageOf(disk)}")
                   .MaxBy(one => (one.Disk.Alias == PortableXml.AliasOf(disk), one.Folder == folder))
               where backup is not null
               let manifest = backup.Manifest
               select new ArchivedDisk(disk.Target, manifest.Image, manifest.Id, manifest.Checkpoint, Path.GetFileName(backup.File)),
        ];
    }
}
