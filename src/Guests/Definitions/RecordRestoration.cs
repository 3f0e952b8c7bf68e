namespace OvirtSpm.Guests.Definitions;

/// <summary>Stores records that come from a backup or from another domain. Repeating an interrupted request completes it.</summary>
sealed class RecordRestoration(
    DefinitionStore store, GuestLocator locator, DiskSources sources, RunDisks runDisks, DefinitionGate gate, KeptGuests kept,
    GuestFolder folder)
{
    /// <exception cref="Refusal">The pool or this host's libvirt has a guest with that name or UUID.</exception>
    public async Task RequireVacancyAsync(DomainXml guest)
    {
        PortabilityCheck.RequireName(guest.Name);
        var known = folder.HasLibvirt ? await folder.Libvirt.NamesAndUuidsAsync() : [];
        foreach (var name in new[] { guest.Name, $"{guest.Uuid}" })
        {
            // An interrupted restore may have left an empty volume.
            if (await locator.FindAsync(name) is { } found && (found.Own is not { Record: null } || found.Guest.Name != guest.Name))
            {
                throw Refusal.Conflict($"the pool already has the guest '{name}'. Roll it back with --in-place, or restore a copy "
                    + "with another --name.");
            }
            if (known.Contains(name))
            {
                throw Refusal.Conflict($"libvirt on this host already has the guest '{name}'. Restore a copy with another --name, or "
                    + $"remove that guest with {Advice.Undefine(name)}.").Because(VolumeOps.UniqueNames.InUse);
            }
        }
        var placed = PortableXml.Edit(guest, copy => FirmwareFiles.UseDefaults(copy));
        folder.RefuseSharedNvram(placed);
        if (folder.FindRegisteredNvramSharer(placed) is { } renamed)
        {
            throw Refusal.Conflict($"guest '{renamed}' was once named '{guest.Name}', and keeps its UEFI variables under that name. "
                + "Choose another name.");
        }
    }

    public async Task<RegisteredGuest> RestoreAsync(GuestArchive archive, GuestNotes notes)
    {
        var portable = DefinitionGate.FromArchive(archive, notes);
        await RequireVacancyAsync(portable);
        if (await store.FindAsync(portable.Name) is { Record: null } empty)
        {
            await store.DeleteAsync(empty);
        }
        return await ReceiveAsync(await NewRecordAsync(archive, portable, notes) with { Firmware = archive.Firmware.Compress() });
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

    /// <summary>Freezes a record for its move to another domain, or undoes that.</summary>
    /// <returns>The record.</returns>
    public async Task<byte[]> SetMovingAsync(RegisteredGuest guest, bool isMoving)
    {
        guest = await store.ChangeAsync(guest, now =>
            (now.Record is { IsRollingBack: false } movable ? movable : now.Valid) with { IsMoving = isMoving });
        return guest.Record!.Format();
    }

    public Task DropMovedAsync(RegisteredGuest guest) => guest.Record is { IsMoving: true, IsRollingBack: false }
        ? store.DeleteAsync(guest) : throw Refusal.Invalid($"the record of guest '{guest.Name}' is not moving, so it stays.");

    /// <summary>Blocks the starts of a stopped guest, so that its disks can be replaced.</summary>
    public async Task<RegisteredGuest> BeginRollbackAsync(RegisteredGuest guest, GuestArchive archive, GuestNotes notes)
    {
        var portable = DefinitionOf(guest, archive, new GuestNotes());
        await RequireStoppedHereAsync(guest);
        // A damaged record is replaced like any other.
        var judged = guest.Record ?? await NewRecordAsync(archive, portable, notes);
        (judged with { Xml = $"{portable.Root}", Firmware = archive.Firmware.Compress() }).Format();
        await gate.RequireAcceptedAsync(portable);
        return await BlockAsync(guest, judged, unfinished: null, notes);
    }

    /// <summary>Blocks the starts of a stopped guest for a revert or a deletion.</summary>
    /// <param name="command">The command that completes it.</param>
    public async Task<RegisteredGuest> BlockAsync(RegisteredGuest guest, string command, GuestNotes notes)
    {
        await RequireStoppedHereAsync(guest);
        return await BlockAsync(guest, guest.Record is { IsRollingBack: true } blocked ? blocked : guest.Valid, command, notes);
    }

    public async Task RequireStoppedHereAsync(RegisteredGuest guest)
    {
        if (folder.HasProcess(guest.Name) || await sources.UseAsync(guest.Uuid) is not null)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is running on this host. Shut it down first.");
        }
        if (folder.HasManagedSave(guest.Name))
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is saved on this host. Start it and shut it down, or discard its memory with "
                + $"{Advice.DiscardSavedMemory(guest.Name)}.");
        }
    }

    async Task<RegisteredGuest> BlockAsync(RegisteredGuest guest, GuestRecord judged, string? unfinished, GuestNotes notes)
    {
        await runDisks.TakeAsync(judged, []);
        return await store.ChangeAsync(guest, now =>
        {
            RunDisks.RequireSameRun(judged, now);
            RequireClaim(now);
            var record = now.Record is { IsRollingBack: false } ? now.Valid : now.Record ?? judged;
            notes.Kept.Add(kept.Keep(record));
            // The run id identifies this rollback, so that a repeated command recognizes the disks that it has replaced.
            return record.IsRollingBack ? record with { Unfinished = unfinished }
                : record with
                {
                    IsMoving = true, IsRollingBack = true, IsRunning = false, Down = null, Outside = null, RunDisks = null, Memory = null,
                    Run = Guid.NewGuid(), Unfinished = unfinished,
                };
        });
    }

    /// <summary>The new run id makes every host's files outdated, and the new revision every host's definition.</summary>
    public Task<RegisteredGuest> EndRollbackAsync(RegisteredGuest guest, GuestArchive archive, GuestNotes notes)
    {
        var portable = DefinitionOf(guest, archive, notes);
        return store.ChangeAsync(guest, async now =>
        {
            RequireClaim(now);
            if (now.Record is not { IsRollingBack: true } before)
            {
                throw Refusal.Conflict($"guest '{now.Name}' is not being rolled back any more. Repeat the command.");
            }
            // Without its fingerprint, the revision differs even from that of the same XML.
            return await gate.ReviseAsync(before with { Revision = before.Revision.Split('-')[0] }, portable, notes) with
            {
                IsMoving = false, IsRollingBack = false, Unfinished = null, Run = Guid.NewGuid(), Firmware = archive.Firmware.Compress(),
                DeviceHost = before.DeviceHost ?? archive.Settings?.DeviceHost,
                // A part that the archive lacks is empty, so that no host's newer file takes its place.
                Origin = FirmwareFiles.Of(portable, "").Parts.ToDictionary(part => part, part => FirmwareOrigin.Of(portable, part)),
            };
        });
    }

    /// <summary>H35: the store checks the claim of a step that has an attempt.</summary>
    static void RequireClaim(RegisteredGuest now) => ClaimRules.RefuseClaimed(now.Attempt is null ? now.Record?.Claims : null, now.Name);

    async Task<GuestRecord> NewRecordAsync(GuestArchive archive, DomainXml portable, GuestNotes notes)
    {
        var record = await gate.ReviseAsync(null, portable, notes);
        return archive.Settings?.ApplyTo(record) ?? record;
    }

    DomainXml DefinitionOf(RegisteredGuest guest, GuestArchive archive, GuestNotes notes)
    {
        var (name, uuid) = (archive.Definition.Name, archive.Definition.Uuid);
        if ((name, uuid) != (guest.Name, guest.Uuid))
        {
            throw Refusal.Conflict($"the backup has the guest '{name}' with UUID {uuid}, and the pool has '{guest.Name}' with "
                + $"{guest.Uuid}. Restore a copy with another --name.");
        }
        var placed = PortableXml.Edit(archive.Definition, copy => FirmwareFiles.UseDefaults(copy));
        var sharer = folder.FindNvramSharer(placed) ?? folder.FindRegisteredNvramSharer(placed);
        if (sharer is null || guest.Record is not { } present || FirmwareFiles.Of(DomainXml.Parse(present.Xml), "").Nvram is not { } path)
        {
            return DefinitionGate.FromArchive(archive, notes);
        }
        // H11: a guest that once had this name keeps its UEFI variables in the default file, so this one stays with its own.
        var portable = DefinitionGate.FromArchive(archive with { Definition = placed }, notes);
        return PortableXml.Edit(portable, copy => copy.Root.Element("os")!.SetElementValue("nvram", path));
    }
}
