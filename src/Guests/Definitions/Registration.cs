using System.Xml.Linq;

namespace OvirtSpm.Guests.Definitions;

/// <summary>Creates, changes and removes the stored definitions. Repeating an interrupted request completes it.</summary>
sealed class Registration(
    DefinitionStore store, GuestLocator locator, DiskSources sources, GuestRuns runs, LocalDefinitions local, GuestFolder folder)
{
    public async Task<DefinitionReply> RegisterAsync(DefinitionStep step)
    {
        var domain = step.Xml is null ? await local.ReadAsync(step.Guest) : DomainXml.Parse(step.Xml);
        if (step.Xml is not null && domain.Name != step.Guest && $"{domain.Uuid}" != step.Guest)
        {
            throw Refusal.Invalid($"the XML defines the guest '{domain.Name}', not '{step.Guest}'.");
        }
        var found = await locator.FindAsync($"{domain.Uuid}", step.Direct) ?? await locator.FindAsync(domain.Name, step.Direct);
        if (found?.Guest is { } other && (other.Name, other.Uuid) != (domain.Name, domain.Uuid))
        {
            throw Refusal.Conflict($"the pool has the guest '{other.Name}' with UUID {other.Uuid}, and this one is '{domain.Name}' with "
                + $"{domain.Uuid}. Choose another name and UUID, or run 'spm guest unregister {Shell.Word(other.Name)}' first.");
        }
        if (found?.Node is { } owner)
        {
            return (await OtherDomains.AskAsync(owner, step)).Guest!;
        }
        var stored = found?.Own is { Record: not null } known ? known.Definition : null;
        var portable = await sources.MakePortableAsync(domain, stored);
        var warnings = PortabilityCheck.Run(portable);
        await sources.RenderAsync(portable, null);
        PortableXml.Revise(null, portable).Format();
        if (stored is null && await HomeOfAsync(portable) is { } home && found is null && !step.Direct)
        {
            return (await OtherDomains.AskAsync(home, step)).Guest!;
        }
        // Unreadable files must not leave an empty volume behind, which would keep the guest from starting.
        var files = FirmwareFiles.Of(portable, folder.Root);
        files.Read();
        var guest = await runs.RegisterAsync(found?.Own ?? await store.CreateAsync(portable), portable, now =>
        {
            if (step.Xml is null && now.Record is { Revision: var current } && PortableXml.RevisionOf(domain) != current
                && PortableXml.Revise(now.Record, portable).Revision != current)
            {
                throw Refusal.Conflict($"this host's definition of guest '{now.Name}' is older than the pool's. Edit a copy of "
                    + $"{Path.Combine(folder.Location, now.Name)}.xml, and register that with --file.");
            }
        });
        var state = FirmwareState.Of(guest.Valid);
        if (files.Tpm is not null && !state.HasTpm || files.Nvram is not null && !state.HasNvram)
        {
            warnings.Add("the guest has no TPM state or no UEFI variables yet, so its next start creates them. If it has run with them "
                + "on another host, unregister it, and register it there");
        }
        await (await local.FindAsync(guest) is not null ? local.DefineAsync(guest, keepsEdits: false)
            : step.Xml is null ? folder.Libvirt.MarkAsync(guest.Uuid, isLive: true, guest.Valid.Revision) : Task.CompletedTask);
        return guest.Describe() with { Warnings = warnings };
    }

    /// <summary>Turns the guest into an ordinary domain of this host's libvirt, so that nothing is lost.</summary>
    public async Task<DefinitionReply> UnregisterAsync(RegisteredGuest guest)
    {
        List<string> warnings = [];
        if (guest.Record is { } record)
        {
            guest = guest with { Record = record with { IsMoving = false } };
            await (record.IsRunning ? HomeOfAsync(guest.Definition) : Task.CompletedTask);
            await runs.HandBackAsync(guest);
            try
            {
                await (folder.HasLibvirt ? local.DefineAsync(guest) : Task.CompletedTask);
            }
            catch (Refusal failed) when (failed.Code is RefusalCode.NotFound or RefusalCode.Conflict)
            {
                warnings.Add($"libvirt on this host did not get the definition: {failed.Message}");
            }
        }
        await (await local.FindAsync(guest) is null ? Task.CompletedTask : folder.Libvirt.MarkAsync(guest.Uuid, isLive: false, null));
        await store.DeleteAsync(guest);
        runs.Close(guest.Uuid);
        return guest.Describe() with { Warnings = warnings };
    }

    /// <summary>Copies one disk from libvirt's definition to the pool's, or removes it. Other edits stay unsaved.</summary>
    public async Task<RegisteredGuest> SetDiskAsync(RegisteredGuest guest, string target)
    {
        var (domain, before) = (await local.ReadAsync($"{guest.Uuid}"), guest.Valid.Revision);
        var portable = await sources.MakePortableAsync(domain, guest.Definition);
        var disk = portable.Disks.FirstOrDefault(one => one.Target == target);
        guest = await store.ChangeAsync(guest, now =>
        {
            before = now.Valid.Revision;
            return PortableXml.Revise(now.Valid, PortableXml.Edit(now.Definition, copy =>
                SetDisk(copy, target, disk, isOutdated: PortableXml.RevisionOf(domain) != before)));
        });
        if (PortableXml.RevisionOf(domain) == before)
        {
            var isPersistent = File.Exists(folder.DefinitionOf(guest.Name));
            await folder.Libvirt.MarkAsync(guest.Uuid, isLive: !isPersistent, guest.Valid.Revision);
        }
        return guest;
    }

    /// <exception cref="Refusal">The pool or this host's libvirt has a guest with that name or UUID.</exception>
    public async Task RequireVacancyAsync(DomainXml guest)
    {
        PortabilityCheck.RequireName(guest.Name);
        await store.RequireSupportAsync(guest.Name);
        var known = folder.HasLibvirt ? await folder.Libvirt.NamesAndUuidsAsync() : [];
        foreach (var name in new[] { guest.Name, $"{guest.Uuid}" })
        {
            // An interrupted restore may have left an empty volume.
            var owner = await locator.FindAsync(name) is { } found && (found.Own is not { Record: null } || found.Guest.Name != guest.Name)
                ? "the pool" : known.Contains(name) ? "libvirt on this host" : null;
            if (owner is not null)
            {
                throw Refusal.Conflict($"{owner} already has the guest '{name}'. Restore a copy with another --name, or remove that guest "
                    + "with 'spm guest unregister' and 'virsh undefine'.");
            }
        }
    }

    public async Task<RegisteredGuest> RestoreAsync(GuestArchive archive)
    {
        await RequireVacancyAsync(archive.Definition);
        await (await store.FindAsync(archive.Definition.Name) is { Record: null } empty ? store.DeleteAsync(empty) : Task.CompletedTask);
        return await ReceiveAsync(PortableXml.Revise(null, archive.Definition) with { Firmware = archive.Firmware.Compress() });
    }

    /// <summary>Stores a complete record. A valid one that an earlier attempt has stored stays, because it may have changed.</summary>
    public async Task<RegisteredGuest> ReceiveAsync(GuestRecord record)
    {
        var domain = DomainXml.Parse(record.Xml);
        PortabilityCheck.RequireName(domain.Name);
        record.Format();
        return await store.ChangeAsync(await store.FindAsync($"{domain.Uuid}") ?? await store.CreateAsync(domain),
            now => now.Record is { IsMoving: false } ? null : record with { IsMoving = false });
    }

    /// <returns>The node of the first disk's domain; null for this one.</returns>
    /// <exception cref="Refusal">H6: another host may have newer firmware state.</exception>
    async Task<string?> HomeOfAsync(DomainXml portable)
    {
        var found = await sources.ResolveAsync(portable, withWriters: true);
        return found.Values.Select(one => one.Source).FirstOrDefault(disk => disk.Writer is not null) is { } used
            ? throw Refusal.Conflict($"{used.Target} of guest '{portable.Name}' is active on {used.Writer}. Run the command there.")
            : PortableXml.WritableDisks(portable).Select(disk => found.GetValueOrDefault(disk.Target).Node).FirstOrDefault();
    }

    static void SetDisk(DomainXml stored, string target, DomainDisk? disk, bool isOutdated)
    {
        var old = stored.Disks.FirstOrDefault(one => one.Target == target);
        if (isOutdated && old is not null && (disk is null || PortableXml.ImageOf(old) != PortableXml.ImageOf(disk)))
        {
            throw Refusal.Conflict($"{target} was changed only on this host, whose definition of guest '{stored.Name}' is older than the "
                + "pool's. Change the pool's with 'spm guest register --file'.");
        }
        var element = disk is null ? null : new XElement(disk.Element);
        // The pool's definition may have given that address to another device.
        element?.Elements("address").Where(address => stored.Root.Descendants("address")
            .Any(other => other.Parent != old?.Element && XNode.DeepEquals(other, address))).Remove();
        if (old is not null)
        {
            old.Element.ReplaceWith(element);
        }
        else
        {
            stored.Root.Element("devices")!.Add(element);
        }
    }
}
