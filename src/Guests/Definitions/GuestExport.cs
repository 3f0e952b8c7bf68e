using System.Xml.Linq;

namespace OvirtSpm.Guests.Definitions;

/// <summary>Makes the archive of a guest for a backup, from the definition that this host would start and the disks in use.</summary>
sealed class GuestExport(DiskSources sources, GuestRuns runs, LocalDefinitions local, GuestFolder folder)
{
    public async Task<DefinitionStepReply> ExportAsync(RegisteredGuest guest)
    {
        var definition = await local.EditedAsync(guest) ?? guest.Definition;
        return await ReplyAsync(definition, runs.StateOf(guest));
    }

    /// <returns>No archive if this host's libvirt does not have the guest either.</returns>
    public async Task<DefinitionStepReply> ExportUnregisteredAsync(string guest)
    {
        if (!folder.HasLibvirt || !(await folder.Libvirt.NamesAndUuidsAsync()).Contains(guest))
        {
            return new();
        }
        var portable = await sources.MakePortableAsync(await local.ReadAsync(guest));
        return await ReplyAsync(portable, FirmwareFiles.Of(portable, folder.Root).Read());
    }

    async Task<DefinitionStepReply> ReplyAsync(DomainXml definition, FirmwareState firmware)
    {
        if (await local.RunningAsync(definition) is { } running)
        {
            definition = PortableXml.Edit(definition, copy => AddDisksInUse(copy, running));
        }
        return new(Data: new GuestArchive(definition, firmware).Format()) { Warnings = FirmwareFiles.Unlocated(definition) };
    }

    static void AddDisksInUse(DomainXml definition, DomainXml running)
    {
        foreach (var disk in running.Disks.Where(disk => PortableXml.ImageOf(disk) is not null))
        {
            var same = definition.Disks.Where(one => PortableXml.IdOf(one) == PortableXml.IdOf(disk)).ToList();
            if (same.Exists(one => one.Target == disk.Target && one.ReadOnly == disk.ReadOnly))
            {
                continue;
            }
            // A disk that is writable in either element must not appear twice.
            same.Where(one => !(one.ReadOnly && disk.ReadOnly) && one.Element.Parent is not null).Select(one => one.Element).Remove();
            disk.Element.Elements("alias").Remove();
            PortableXml.SetDisk(definition, disk.Target, disk);
        }
    }
}
