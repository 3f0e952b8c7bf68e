using System.Xml.Linq;

namespace OvirtSpm.Guests.Definitions;

/// <summary>Makes the archive of a guest for a backup, from the definition that this host would start and the disks in use.</summary>
sealed class GuestExport(DiskSources sources, GuestRuns runs, LocalDefinitions local, GuestFolder folder)
{
    public async Task<DefinitionStepReply> ExportAsync(RegisteredGuest guest)
    {
        var definition = await local.EditedAsync(guest) ?? guest.Definition;
        return await ReplyAsync(definition, guest);
    }

    /// <returns>No archive if this host's libvirt does not have the guest either.</returns>
    public async Task<DefinitionStepReply> ExportUnregisteredAsync(string guest)
    {
        if (!folder.HasLibvirt || !(await folder.Libvirt.NamesAndUuidsAsync()).Contains(guest))
        {
            return new();
        }
        var portable = await sources.MakePortableAsync(await local.ReadAsync(guest));
        return await ReplyAsync(portable, null);
    }

    async Task<DefinitionStepReply> ReplyAsync(DomainXml definition, RegisteredGuest? registered)
    {
        var running = await local.RunningAsync(definition);
        var owner = running ?? registered?.Definition ?? definition;
        var firmware = registered is null ? FirmwareFiles.Of(owner, folder.Root).Read() : runs.StateOf(registered);
        definition = PortableXml.Edit(definition, copy => KeepFirmware(copy, owner));
        if (running is not null)
        {
            definition = PortableXml.Edit(definition, copy => AddDisksInUse(copy, running));
        }
        return new(Data: new GuestArchive(definition, firmware).Format()) { Warnings = FirmwareFiles.Unlocated(definition) };
    }

    /// <summary>Undoes the edits for the next start that do not fit the saved firmware state.</summary>
    /// <param name="owner">The definition that the state belongs to.</param>
    static void KeepFirmware(DomainXml definition, DomainXml owner)
    {
        bool Fits(string part) => FirmwareFiles.Of(definition, "").Parts.Contains(part)
            && !FirmwareOrigin.Of(definition, part).ConflictsWith(FirmwareOrigin.Of(owner, part));
        static bool IsFirmware(XElement element) => element.Name.LocalName is "firmware" or "loader" or "nvram";

        var changed = FirmwareFiles.Of(owner, "").Parts.Where(part => !Fits(part)).ToList();
        if (changed.Contains(FirmwareState.Tpm))
        {
            definition.Root.Elements("devices").Elements("tpm").Remove();
            definition.Root.Element("devices")?.Add(owner.Root.Elements("devices").Elements("tpm"));
        }
        if (changed.Contains(FirmwareState.Nvram) && definition.Root.Element("os") is { } os)
        {
            os.Elements().Where(IsFirmware).Remove();
            os.Add(owner.Root.Elements("os").Elements().Where(IsFirmware));
            os.SetAttributeValue("firmware", owner.Root.Element("os")?.Attribute("firmware")?.Value);
        }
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
