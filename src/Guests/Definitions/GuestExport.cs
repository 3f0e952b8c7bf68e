using System.Xml.Linq;

namespace OvirtSpm.Guests.Definitions;

/// <summary>Makes the archive of a guest for a backup, from the definition that this host would start and the disks in use.</summary>
/// <param name="self">This host's name.</param>
sealed class GuestExport(string self, DiskSources sources, GuestRuns runs, LocalDefinitions local, DefinitionGate gate, GuestFolder folder)
{
    public async Task<DefinitionStepReply> ExportAsync(RegisteredGuest guest)
    {
        var definition = await local.EditedAsync(guest) ?? guest.Definition;
        var reply = await ReplyAsync(definition, guest);
        if (local.Clashes.Describe(guest) is not { } clash)
        {
            return reply;
        }
        return reply with { Warnings = [.. reply.Warnings ?? [], $"the backup has the registered guest '{guest.Name}', but {clash}"] };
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
        var lastUsed = running is null ? owner : PortableXml.Edit(running, copy => RemoveValuesOfRun(copy, definition));
        var chosen = new[] { definition, registered?.Definition }.OfType<DomainXml>().FirstOrDefault(one => Fits(one, owner)) ?? lastUsed;
        var omitted = ReferenceEquals(chosen, definition) ? null : "change its firmware or TPM";
        var complete = PortableXml.Edit(chosen, copy => AddDisksInUse(copy, running ?? definition));
        if (PortableXml.Fingerprint(complete) != PortableXml.Fingerprint(chosen) && await gate.RejectionOfAsync(complete) is not null)
        {
            (complete, omitted) = (lastUsed, omitted ?? "do not fit the disks that it uses now");
        }
        var warnings = FirmwareFiles.Unlocated(complete).ToList();
        if (omitted is not null)
        {
            warnings.Add($"the backup lacks the edits for the next start of guest '{complete.Name}', which {omitted}");
        }
        var settings = registered is null
            ? new(Hosts: null, self, Order: null, StartsAtBoot: false) : ArchivedSettings.Of(registered.Valid);
        return new(Data: new GuestArchive(complete, firmware) { Settings = settings }.Format()) { Warnings = warnings };
    }

    /// <summary>Whether a definition can use the firmware state of another one.</summary>
    public static bool Fits(DomainXml definition, DomainXml owner) => FirmwareFiles.Of(owner, "").Parts.All(part =>
        FirmwareFiles.Of(definition, "").Parts.Contains(part)
        && !FirmwareOrigin.Of(definition, part).ConflictsWith(FirmwareOrigin.Of(owner, part)));

    /// <summary>libvirt adds this host's processor and the paths of this run's channels when it starts a guest.</summary>
    static void RemoveValuesOfRun(DomainXml running, DomainXml definition)
    {
        static bool IsModel(XElement element) => element.Name.LocalName is "model" or "vendor" or "feature";

        if (definition.Root.Element("cpu") is { } defined && running.Root.Element("cpu") is { } cpu)
        {
            cpu.ReplaceAttributes(defined.Attributes());
            cpu.Elements().Where(IsModel).Remove();
            cpu.AddFirst(defined.Elements().Where(IsModel));
        }
        running.Root.Elements("devices").Elements("channel").Elements("source")
            .Where(source => source.Attribute("path")?.Value.Contains("/qemu/channel/", StringComparison.Ordinal) == true).Remove();
    }

    static void AddDisksInUse(DomainXml definition, DomainXml running)
    {
        foreach (var disk in running.Disks.Where(disk => ImageReference.Of(disk) is not null))
        {
            var same = definition.Disks.Where(one => ImageReference.Of(one)?.Id == ImageReference.Of(disk)?.Id).ToList();
            if (same.Exists(one => one.Target == disk.Target && one.ReadOnly == disk.ReadOnly))
            {
                continue;
            }
            // A disk that is writable in either element must not appear twice.
            same.Where(one => !(one.ReadOnly && disk.ReadOnly) && one.Element.Parent is not null).Select(one => one.Element).Remove();
            PortableXml.SetDisk(definition, disk.Target, new DomainDisk(Detached(disk.Element)));
            var index = disk.Element.Element("address")?.Attribute("controller")?.Value;
            if (DeviceLayout.ScsiController(definition, index) is null && DeviceLayout.ScsiController(running, index) is { } controller)
            {
                // libvirt would add its default model, for which the guest may have no driver.
                definition.Root.Element("devices")!.Add(new XElement("controller", controller.Attributes()));
            }
        }
    }

    /// <summary>A copy without the run's device name, and without I/O threads, which another definition may not have.</summary>
    static XElement Detached(XElement disk)
    {
        var copy = new XElement(disk);
        copy.Elements("alias").Concat(copy.Elements("driver").Elements("iothreads")).Remove();
        copy.Elements("driver").Attributes("iothread").Remove();
        return copy;
    }
}
