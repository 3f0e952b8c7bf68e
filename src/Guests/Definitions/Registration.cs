namespace OvirtSpm.Guests.Definitions;

/// <summary>Creates, changes and removes the stored definitions. Repeating an interrupted request completes it.</summary>
sealed class Registration(
    DefinitionStore store, GuestLocator locator, DiskSources sources, GuestRuns runs, RunDisks runDisks, DefinitionGate gate,
    KeptGuests kept, LocalDefinitions local, GuestFolder folder)
{
    public async Task<DefinitionReply> RegisterAsync(DefinitionStep.Register step)
    {
        if (step is { Restart: { } isMarked, Xml: null } && await MarkAsync(step, isMarked) is { } marked)
        {
            return marked;
        }
        var domain = step.Xml is null ? await local.ReadAsync(step.Guest) : await ChosenValues.ParseAsync(step.Xml, UuidOfAsync);
        // Another domain's node must get the same UUID.
        step = step with { Xml = step.Xml is null ? null : $"{domain.Root}" };
        if (step.Xml is not null && domain.Name != step.Guest && $"{domain.Uuid}" != step.Guest)
        {
            throw Refusal.Invalid($"the XML defines the guest '{domain.Name}', not '{step.Guest}'.");
        }
        var found = await locator.FindAsync($"{domain.Uuid}", step.Direct) ?? await locator.FindAsync(domain.Name, step.Direct);
        if (found is { Node: { } node } && step.Xml is null && found.Guest.Uuid == domain.Uuid)
        {
            // Only that node can tell a rename from a leftover.
            return (await OtherDomains.PassOnAsync(node, step)).Guest!;
        }
        if (found is { Own: { } renamed } && step.Xml is null && DefinitionClashes.IsRename(domain, renamed))
        {
            return await RenameAsync(renamed, domain, step);
        }
        if (found?.Guest is { } other && (other.Name, other.Uuid) != (domain.Name, domain.Uuid))
        {
            throw Refusal.Conflict($"the pool has the guest '{other.Name}' with UUID {other.Uuid}, and this one is '{domain.Name}' with "
                + $"{domain.Uuid}. {DefinitionClashes.LeftoverAdvice(domain.Uuid)}. Otherwise choose another name and UUID.");
        }
        if (found?.Node is { } owner)
        {
            return (await OtherDomains.PassOnAsync(owner, step)).Guest!;
        }
        var stored = found?.Own is { Record: not null } known ? known.Definition : null;
        var portable = await sources.MakePortableAsync(domain, stored);
        var notes = new GuestNotes();
        await (stored is null ? Task.CompletedTask : WarnOfUnknownPathsAsync(domain, portable, notes));
        if (step.Xml is not null && (stored ?? LibvirtFiles.TryRead(folder.DefinitionOf(domain.Name))) is { } earlier
            && earlier.Uuid == domain.Uuid)
        {
            portable = ChosenValues.Add(portable, earlier);
        }
        portable = await gate.CheckAsync(portable, isFromLibvirt: step.Xml is null, notes);
        if (stored is null && await HomeOfAsync(portable) is { } home && found is null && !step.Direct)
        {
            return (await OtherDomains.PassOnAsync(home, step)).Guest!;
        }
        // Unreadable files must not leave an empty volume behind, which would keep the guest from starting.
        var files = FirmwareFiles.Of(portable, folder.Root);
        files.Read();
        var running = await local.RunningAsync(portable);
        var former = stored is null ? RenameNote.Read(folder, domain.Uuid) : null;
        var guest = await runs.RegisterAsync(found?.Own ?? await store.CreateAsync(portable), portable, running, notes, async now =>
        {
            gate.RequireCurrent(now, domain, portable, isFile: step.Xml is not null);
            var revised = await gate.ReviseAsync(now.Record is null ? null : now.Valid, portable, notes);
            var isMarkedInFile = step.Xml is not null && RestartMark.IsIn(portable);
            if (step.Xml is null && HasImported(now, portable))
            {
                revised = revised with { Outside = null };
            }
            revised = former is null ? revised : WithSettingsOf(former, revised);
            return RestartMark.With(revised, step.Restart ?? (isMarkedInFile || RestartMark.IsIn(revised)));
        });
        RenameNote.Delete(folder, guest.Uuid);
        if (former is { IsStopWanted: true })
        {
            guest = await store.ChangeAsync(guest, now => now.Valid with { IsStopWanted = true });
        }
        if (files.Parts.Any(part => FirmwareOrigin.Of(guest.Valid, part) is null))
        {
            notes.Warnings.Add("the guest has no TPM state or no UEFI variables yet, so its next start creates them. If it has run with "
                + $"them on another host, start it there first with 'spm guest start {guest.Word} --on HOST'");
        }
        notes.Warnings.AddRange(step.Restart == true ? AllowedHosts.NotesOnMarking(guest) : []);
        if (await local.FindAsync(guest) is not null)
        {
            await local.DefineAsync(guest, notes, keepsEdits: false);
        }
        else if (step.Xml is null)
        {
            await folder.Libvirt.SetMetadataAsync(guest.Uuid, DomainPart.Running, MetadataEntries.Revision, guest.Valid.Revision);
        }
        return notes.AddTo(guest.Describe().ComparedWith(found?.Guest));
    }

    /// <summary>Turns the guest into an ordinary domain of this host's libvirt, and keeps its record in case that fails.</summary>
    /// <param name="force">Gives up an incomplete rollback, and the definitions and firmware state of the snapshots.</param>
    public async Task<DefinitionReply> UnregisterAsync(RegisteredGuest guest, bool force)
    {
        var notes = new GuestNotes();
        CheckRollback(guest, force, notes);
        GiveUpSnapshots(guest, force, notes);
        RenameNote.Delete(folder, guest.Uuid);
        return await RemoveAsync(guest, notes);
    }

    /// <summary>A file without a UUID means the guest that has its name, in the pool or else in this host's libvirt.</summary>
    async Task<Guid> UuidOfAsync(string name)
    {
        PortabilityCheck.RequireName(name);
        return (await locator.FindAsync(name))?.Guest.Uuid ?? LibvirtFiles.TryRead(folder.DefinitionOf(name))?.Uuid ?? Guid.NewGuid();
    }

    async Task<DefinitionReply> RemoveAsync(RegisteredGuest guest, GuestNotes notes)
    {
        if (guest.Record is { } record)
        {
            guest = guest with { Record = record with { IsMoving = false, IsRollingBack = false, Unfinished = null } };
            await runDisks.RefuseOtherWriterAsync(record);
            // H12: this may be the only definition.
            notes.Kept.Add(kept.Keep(guest.Valid));
            if (await local.FindUnderAnyNameAsync(guest) is not { } own || !DefinitionClashes.IsRename(own, guest))
            {
                await TryDefineAsync(guest, notes);
            }
        }
        // H11: if libvirt has another guest with this name, the NVRAM's path is that guest's.
        if (await local.FindUnderAnyNameAsync(guest) is { } defined)
        {
            if (guest.Record is not null)
            {
                await runs.UnregisterAsync(guest, defined, notes);
            }
            await TryPinNvramAsync(defined, notes);
            await folder.Libvirt.SetMetadataAsync(guest.Uuid, DomainPart.Stored, MetadataEntries.Revision, null);
        }
        await store.DeleteAsync(guest);
        runs.Close(guest.Uuid);
        return notes.AddTo(guest.Describe());
    }

    /// <summary>Removes one of two records. libvirt's definition, the firmware files and the run belong to the one that stays.</summary>
    /// <inheritdoc cref="UnregisterAsync"/>
    public async Task<DefinitionReply> DropDoubleAsync(RegisteredGuest guest, bool force)
    {
        var notes = new GuestNotes();
        if (guest.Record is { } record)
        {
            CheckRollback(guest, force, notes);
            // H10: the record that stays does not know this run, and would allow a second one.
            if (!record.IsMoving)
            {
                await runDisks.RefuseOtherWriterAsync(record);
                RefuseRunning(guest);
                GiveUpSnapshots(guest, force, notes);
            }
            notes.Kept.Add(kept.Keep(record));
        }
        await store.DeleteAsync(guest);
        notes.Warnings.Add($"guest '{guest.Name}' stays registered in another domain");
        return notes.AddTo(guest.Describe());
    }

    /// <summary>Copies one disk from libvirt's definition to the pool's, or removes it. The user's other edits stay unsaved.</summary>
    public async Task<RegisteredGuest> SetDiskAsync(RegisteredGuest guest, string target, GuestNotes notes)
    {
        var (domain, before) = (await local.ReadAsync($"{guest.Uuid}"), guest.Valid.Revision);
        var portable = await sources.MakePortableAsync(domain, guest.Definition);
        var disk = portable.Disks.FirstOrDefault(one => one.Target == target);
        DomainXml Changed(RegisteredGuest now) => WithDisk(now, portable, target, PortableXml.RevisionOf(domain));
        if (PortableXml.Fingerprint(Changed(guest)) != PortableXml.Fingerprint(portable))
        {
            await gate.RequireAcceptedAsync(Changed(guest));
        }
        guest = await store.ChangeAsync(guest, async now =>
        {
            before = now.Valid.Revision;
            return await gate.ReviseAsync(now.Valid, Changed(now), notes);
        });
        if (PortableXml.RevisionOf(domain) == before)
        {
            var isPersistent = File.Exists(folder.DefinitionOf(guest.Name));
            var part = isPersistent ? DomainPart.Stored : DomainPart.Running;
            await folder.Libvirt.SetMetadataAsync(guest.Uuid, part, MetadataEntries.Revision, guest.Valid.Revision);
            if (before != guest.Valid.Revision)
            {
                local.ForgetAccepted(guest);
            }
        }
        if (disk is not null && ImageReference.Of(disk)?.Id is { } id && await local.RunningAsync(portable) is { } running
            && RunDisks.Of(running).Contains(id))
        {
            guest = await runs.ChangeDisksAsync(guest, held => held.Union([id]));
        }
        return guest;
    }

    /// <summary>Changes the mark of a registered guest. That needs no libvirt, so it works on any host.</summary>
    /// <returns>Null if the guest is not registered yet, or if this host has edits to register too.</returns>
    async Task<DefinitionReply?> MarkAsync(DefinitionStep.Register step, bool isMarked)
    {
        var found = await locator.FindAsync(step.Guest, step.Direct);
        if (found is { Node: { } node })
        {
            return (await OtherDomains.PassOnAsync(node, step)).Guest!;
        }
        if (found?.Own is not { Record: not null } guest)
        {
            return null;
        }
        guest = await store.ChangeAsync(guest, now => RestartMark.With(now.Valid, isMarked));
        store.TellSpm(guest);
        var notes = new GuestNotes();
        notes.Warnings.AddRange(isMarked ? AllowedHosts.NotesOnMarking(guest) : []);
        return await local.EditedAsync(guest) is null ? notes.AddTo(guest.Describe().ComparedWith(found.Guest)) : null;
    }

    /// <summary>A guest volume has the name, so the guest is registered anew. In between, it is an ordinary domain here.</summary>
    async Task<DefinitionReply> RenameAsync(RegisteredGuest guest, DomainXml domain, DefinitionStep.Register step)
    {
        var name = domain.Name;
        if (await locator.FindAsync(name) is not null)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' cannot be renamed to '{name}', because the pool has another guest of that name. "
                + $"Choose another with {Advice.Rename(name)}.");
        }
        // A definition that cannot be registered must not cost the guest its record.
        await gate.CheckAsync(await sources.MakePortableAsync(domain), isFromLibvirt: true, new GuestNotes());
        CheckRollback(guest, force: false, new GuestNotes());
        RenameNote.Write(folder, guest);
        var removed = await RemoveAsync(guest, new GuestNotes());
        DefinitionReply registered;
        try
        {
            registered = await RegisterAsync(step);
        }
        catch (Refusal failed)
        {
            throw new Refusal(failed.Code, $"{failed.Message} The guest is unregistered until you repeat the command.");
        }
        var renaming = $"the guest was named '{guest.Name}'. Its earlier backups still have that name, as may a cluster manager";
        return registered with
        {
            Warnings = [renaming, .. removed.Warnings ?? [], .. registered.Warnings ?? []],
            Kept = [.. removed.Kept ?? [], .. registered.Kept ?? []],
        };
    }

    /// <summary>H32: whether the definition that had a drive outside the pool has a new disk of the pool instead.</summary>
    bool HasImported(RegisteredGuest now, DomainXml portable) => now.Record is { IsRunning: false, Outside: not null }
        && runs.IsLastHost(now) && RunDisks.Of(portable).Except(RunDisks.Of(now.Definition)).Any();

    static GuestRecord WithSettingsOf(GuestRecord former, GuestRecord record) => RestartMark.With(record, RestartMark.IsIn(former)) with
    {
        StartsAtBoot = former.StartsAtBoot, Order = former.Order, Hosts = former.Hosts, Home = former.Home, Snapshots = former.Snapshots,
        DeviceHost = AllowedHosts.Bind(former, former.Host).DeviceHost,
    };

    /// <summary>H33: only the record has the definitions and firmware state of the guest's snapshots.</summary>
    void GiveUpSnapshots(RegisteredGuest guest, bool force, GuestNotes notes)
    {
        var snapshots = guest.Record?.Snapshots ?? [];
        if (snapshots is [var oldest, ..] && !force)
        {
            var names = Health.Words.Names([.. snapshots.Select(one => one.Entry.Name)]);
            throw Refusal.Conflict($"guest '{guest.Name}' stays registered, because its snapshots would lose their definitions, UEFI "
                + $"variables and TPM: {names}. Delete each, as with 'spm snapshot delete --guest {guest.Word} "
                + $"{Shell.Name(oldest.Entry.Name)}', or use --force.");
        }
        foreach (var snapshot in snapshots)
        {
            var archive = GuestArchive.Read(snapshot.Unpack());
            notes.Warnings.Add($"snapshot '{snapshot.Entry.Name}' now has only disks. Its definition and firmware state are kept in "
                + kept.Keep(archive.Definition, archive.Firmware));
        }
    }

    void RefuseRunning(RegisteredGuest guest)
    {
        if (runs.RunsFrom(guest))
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is registered in several domains, and runs from the record in this one. "
                + "Select the other domain with --domain, or stop the guest first.");
        }
    }

    static void CheckRollback(RegisteredGuest guest, bool force, GuestNotes notes)
    {
        if (guest.Record is not { IsRollingBack: true })
        {
            return;
        }
        if (guest.Record.Unfinished is { } command)
        {
            var state = $"guest '{guest.Name}' is partly reverted, renamed or deleted";
            notes.Warnings.Add(force ? state : throw Refusal.Conflict($"{state}. Repeat '{command}', or use --force."));
            return;
        }
        var mixture = $"the restore in place of guest '{guest.Name}' is not complete, so some of its disks may have the backup's "
            + "content and others not";
        if (!force)
        {
            throw Refusal.Conflict($"{mixture}. Run 'spm guest restore DIRECTORY {guest.Word} --in-place' with any of its "
                + "backups. If none is left, --force keeps the disks as they are.");
        }
        notes.Warnings.Add($"{mixture}. 'spm disk list' shows the previous content of a replaced disk as NAME@replaced-ID");
    }

    /// <summary>A path that a merge or move has made invalid cannot be told from a mistyped one.</summary>
    async Task WarnOfUnknownPathsAsync(DomainXml domain, DomainXml portable, GuestNotes notes)
    {
        var found = await sources.ResolveAsync(domain);
        foreach (var (given, stays) in domain.Disks.Zip(portable.Disks).Where(pair => !found.ContainsKey(pair.First.Target)))
        {
            if (ImageReference.Of(stays)?.Image != ImageReference.Of(given)?.Image)
            {
                notes.Warnings.Add($"{given.Target} names a disk that is in no domain of this host, so it remains the registered disk "
                    + $"'{ImageReference.Of(stays)?.Alias}' with its former options");
            }
        }
    }

    async Task TryDefineAsync(RegisteredGuest guest, GuestNotes notes)
    {
        try
        {
            await local.DefineAsync(guest, notes);
        }
        catch (Refusal failed) when (failed.Code is RefusalCode.NotFound or RefusalCode.Conflict or RefusalCode.Unsupported)
        {
            notes.Warnings.Add($"libvirt on this host did not get the definition, which is domain.xml in {notes.Kept[0]}: "
                + failed.Message);
        }
    }

    /// <summary>H12: libvirt derives a missing path from the name, so a guest that is renamed next would get blank variables.</summary>
    async Task TryPinNvramAsync(DomainXml defined, GuestNotes notes)
    {
        if (FirmwareFiles.WithNvramPath(defined) is not { } pinned)
        {
            return;
        }
        try
        {
            await folder.Libvirt.DefineAsync(pinned);
        }
        catch (Refusal failed) when (failed.Code == RefusalCode.Conflict)
        {
            notes.Warnings.Add($"before you rename the guest, put {FirmwareFiles.Of(pinned, "").Nvram} into its <nvram>: {failed.Message}");
        }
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

    /// <param name="source">The definition that the disk comes from.</param>
    /// <param name="revision">Its revision.</param>
    static DomainXml WithDisk(RegisteredGuest guest, DomainXml source, string target, string? revision)
    {
        var disk = source.Disks.FirstOrDefault(one => one.Target == target);
        var old = guest.Definition.Disks.FirstOrDefault(one => one.Target == target);
        var losesDisk = old is not null && (disk is null || ImageReference.Of(old)?.Image != ImageReference.Of(disk)?.Image);
        if (revision != guest.Valid.Revision && losesDisk)
        {
            throw Refusal.Conflict($"{target} was changed only on this host, whose definition of guest '{guest.Name}' is older than the "
                + "pool's. Change the pool's with 'spm guest register --file'.");
        }
        var changed = PortableXml.Edit(guest.Definition, copy => PortableXml.SetDisk(copy, target, disk));
        var isOnlyEdit = revision == guest.Valid.Revision && disk is not null && DeviceLayout.DifferOnlyInLayout(changed, source);
        return isOnlyEdit ? source : changed;
    }
}
