using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Definitions;

/// <summary>The copies of registered definitions in this host's libvirt.</summary>
sealed class LocalDefinitions(DiskSources sources, KeptGuests kept, GuestFolder folder)
{
    readonly ConcurrentDictionary<Guid, (DateTime Written, string Revision, bool IsEdited)> checks = [];
    readonly ConcurrentDictionary<Guid, (DateTime Written, bool IsMissing)> marks = [];

    public DefinitionClashes Clashes { get; } = new(folder);

    public void RequireLibvirt()
    {
        if (!folder.HasLibvirt)
        {
            throw Refusal.Unsupported("this node cannot reach libvirt. Start libvirt on its host, and run 'spm libvirt setup' there.");
        }
    }

    /// <summary>Reads the stored definition, or that of a running transient domain.</summary>
    public async Task<DomainXml> ReadAsync(string guest)
    {
        RequireLibvirt();
        return await folder.Libvirt.DefinitionAsync(guest);
    }

    /// <returns>Null unless the guest has a stored definition on this host.</returns>
    /// <remarks>libvirt is asked by UUID, because virsh takes a name of digits for the id of a running domain.</remarks>
    public async Task<DomainXml?> FindAsync(RegisteredGuest guest) =>
        folder.HasLibvirt && LibvirtFiles.TryRead(folder.DefinitionOf(guest.Name))?.Uuid == guest.Uuid
            ? await ReadAsync($"{guest.Uuid}") : null;

    /// <summary>Like <see cref="FindAsync"/>, but also finds a guest that was renamed with <c>virsh domrename</c>.</summary>
    public async Task<DomainXml?> FindUnderAnyNameAsync(RegisteredGuest guest) =>
        folder.HasLibvirt && Definitions().Exists(domain => domain.Uuid == guest.Uuid) ? await ReadAsync($"{guest.Uuid}") : null;

    /// <returns>The portable XML with which the guest runs on this host; null if it does not.</returns>
    public async Task<DomainXml?> RunningAsync(DomainXml guest)
    {
        if (!folder.HasLibvirt || !folder.HasProcess(guest.Name) || !(await folder.Libvirt.NamesAndUuidsAsync()).Contains($"{guest.Uuid}"))
        {
            return null;
        }
        return await sources.MakePortableAsync(await folder.Libvirt.CurrentAsync($"{guest.Uuid}"));
    }

    /// <returns>This host's definition if it has unsaved edits of the current revision.</returns>
    public async Task<DomainXml?> EditedAsync(RegisteredGuest guest) => await EditedAsync(guest, await FindAsync(guest));

    /// <summary>Whether this host's definition is some revision of the pool's, without edits or an external snapshot.</summary>
    public async Task<bool> IsPlainCopyAsync(RegisteredGuest guest) => await FindAsync(guest) is { } local
        && PortableXml.RevisionOf(local) is not null && !local.Disks.Any(Overlays.Covers) && await EditsOfAsync(guest, local) is null;

    /// <summary>Whether this host's definition has edits of any revision. Without libvirt, its file decides.</summary>
    public async Task<bool> HasEditsAsync(RegisteredGuest guest) =>
        (await FindAsync(guest) ?? LibvirtFiles.TryRead(folder.DefinitionOf(guest.Name))) is { } local && local.Uuid == guest.Uuid
        && await EditsOfAsync(guest, local) is not null;

    /// <summary>Whether this host's definition comes from an earlier revision than the pool's.</summary>
    public bool IsOutdated(RegisteredGuest guest) => LibvirtFiles.TryRead(folder.DefinitionOf(guest.Name)) is { } local
        && local.Uuid == guest.Uuid && (PortableXml.RevisionOf(local) ?? guest.Valid.Revision) != guest.Valid.Revision;

    /// <summary>H24: whether <see cref="DefineAsync"/> would give libvirt no XML from the record that it does not have yet.</summary>
    /// <remarks>The revision alone proves nothing, because whoever can write the storage can keep it.</remarks>
    public async Task<bool> HasDefinitionOfAsync(RegisteredGuest guest)
    {
        if (await FindAsync(guest) is not { } local || PortableXml.RevisionOf(local) is not { } revision)
        {
            return false;
        }
        var content = PortableXml.Fingerprint(guest.Definition);
        return revision.EndsWith($"-{content}", StringComparison.Ordinal)
            || PlainFingerprint(await sources.MakePortableAsync(local)) == PlainFingerprint(guest.Definition);
    }

    /// <summary>Brings libvirt's definition up to date. Unsaved edits of the current revision stay, as for <c>virsh start</c>.</summary>
    /// <param name="dropsOverlays">Also replaces a definition with an external snapshot, whose file stays.</param>
    /// <returns>Whether there are such edits, and they could be saved.</returns>
    public async Task<bool> DefineAsync(RegisteredGuest guest, GuestNotes notes, bool keepsEdits = true, bool dropsOverlays = false)
    {
        RequireLibvirt();
        var local = await FindAsync(guest);
        if (local is null && Clashes.Describe(guest) is { } clash)
        {
            throw Refusal.Conflict($"{clash}.");
        }
        var covered = local?.Disks.FirstOrDefault(Overlays.Covers);
        var edited = keepsEdits && !(dropsOverlays && covered is not null) ? await EditedAsync(guest, local) : null;
        var keepsOverlays = covered is not null && !dropsOverlays;
        if (keepsOverlays && edited is null && !await HasCurrentOverlaysAsync(guest, local!))
        {
            throw Refusal.Conflict($"{covered!.Target} of domain '{guest.Name}' has the external snapshot {covered.Layers[0].Path} on "
                + "this host, but the pool's guest has changed since. To leave that file unused, run "
                + $"{Advice.RemoveDrive($"{guest.Uuid}", covered.Target)}, and repeat the command.");
        }
        var next = await sources.RenderAsync(edited ?? guest.Definition, guest.Valid.Revision);
        next = keepsOverlays ? Overlays.Carry(local!, next) : next;
        // H12: these edits were made to an earlier revision, or a file replaces them.
        if (edited is null && local is not null && await EditsOfAsync(guest, local) is { } dropped)
        {
            notes.Warnings.Add($"this host's definition of guest '{guest.Name}' had unsaved edits, and is replaced by the pool's. It is "
                + $"kept in {kept.Keep(dropped, FirmwareState.Empty)}");
        }
        await folder.Libvirt.DefineAsync(next);
        if (edited is null && !keepsOverlays)
        {
            await AcceptAsync(guest);
        }
        return edited is not null && !keepsOverlays;
    }

    /// <summary>Records that libvirt's definition has no edits. It can differ from the pool's, because libvirt adds defaults.</summary>
    async Task AcceptAsync(RegisteredGuest guest)
    {
        var defined = await sources.MakePortableAsync(await ReadAsync($"{guest.Uuid}"));
        folder.Write($".{guest.Uuid}.defined", DeviceLayout.SortedFingerprint(defined));
        checks.TryRemove(guest.Uuid, out _);
    }

    /// <summary>G10: keeps an unedited definition unedited. Call this before the error policy of these drives is corrected.</summary>
    /// <param name="recorded">The pool's definition; null if it is in another domain.</param>
    public async Task AcceptErrorPolicyAsync(DomainXml local, DomainXml? recorded, IReadOnlyList<string> targets)
    {
        var portable = await sources.MakePortableAsync(local, recorded);
        if (IsAsWritten(local, portable))
        {
            folder.Write($".{local.Uuid}.defined", DeviceLayout.SortedFingerprint(ErrorPolicy.Corrected(portable, targets)));
        }
    }

    /// <summary>The definition has got a new revision, so a return to its former content is an edit.</summary>
    public void ForgetAccepted(RegisteredGuest guest) => folder.Write($".{guest.Uuid}.defined", "");

    /// <summary>H12: a migration can replace this host's definition. Its hook cannot ask libvirt, so the last check decides.</summary>
    public void KeepEdits(RegisteredGuest guest, GuestNotes notes)
    {
        if (checks.GetValueOrDefault(guest.Uuid).IsEdited && LibvirtFiles.TryRead(folder.DefinitionOf(guest.Name)) is { } edited)
        {
            notes.Warnings.Add($"this host's definition of guest '{guest.Name}' has unsaved edits, which the migration may replace. "
                + $"It is kept in {kept.Keep(edited, FirmwareState.Empty)}");
        }
    }

    /// <summary>Whether a definition from the pool has edits, whatever its revision. It calls libvirt only after a change.</summary>
    public async Task<bool> IsEditedAsync(RegisteredGuest guest)
    {
        var (written, last) = (File.GetLastWriteTimeUtc(folder.DefinitionOf(guest.Name)), checks.GetValueOrDefault(guest.Uuid));
        if ((last.Written, last.Revision) != (written, guest.Valid.Revision) && folder.HasLibvirt)
        {
            var isEdited = await FindAsync(guest) is { } local && PortableXml.RevisionOf(local) is not null
                && await EditsOfAsync(guest, local) is not null;
            checks[guest.Uuid] = last = (written, guest.Valid.Revision, isEdited);
        }
        return last.IsEdited;
    }

    /// <summary>Whether libvirt's definition lacks the revision mark, as after a tool has defined the guest from its own XML.</summary>
    public bool IsUnmarked(RegisteredGuest guest)
    {
        var (file, last) = (folder.DefinitionOf(guest.Name), marks.GetValueOrDefault(guest.Uuid));
        var written = File.GetLastWriteTimeUtc(file);
        if (written == last.Written || !folder.HasLibvirt)
        {
            return last.IsMissing;
        }
        var local = LibvirtFiles.TryRead(file);
        marks[guest.Uuid] = (written, local?.Uuid == guest.Uuid && PortableXml.RevisionOf(local) is null);
        // A registration marks the definition last, so only the next check counts.
        return false;
    }

    List<DomainXml> Definitions() => LibvirtFiles.In(LibvirtFiles.DefinitionFolder(folder.Root), "*.xml");

    /// <summary>H32: whether the external snapshots have the guest's newest data, and lie on the disks of the pool's definition.</summary>
    async Task<bool> HasCurrentOverlaysAsync(RegisteredGuest guest, DomainXml local)
    {
        var covered = local.Disks.Where(Overlays.Covers).ToList();
        var below = await sources.MakePortableAsync(Overlays.Remove(local));
        return covered.Exists(disk => disk.Layers[0].Path == guest.Valid.Outside)
            && covered.TrueForAll(disk => DiskAt(below, disk.Target) is { } id && id == DiskAt(guest.Definition, disk.Target));
    }

    static Guid? DiskAt(DomainXml portable, string target) =>
        PortableXml.WritableReferences(portable).FirstOrDefault(disk => disk.Target == target)?.Id;

    async Task<DomainXml?> EditedAsync(RegisteredGuest guest, DomainXml? local) =>
        local is not null && PortableXml.RevisionOf(local) == guest.Valid.Revision ? await EditsOfAsync(guest, local) : null;

    /// <returns>The portable form of libvirt's definition; null if it is the pool's, or an unchanged earlier revision.</returns>
    async Task<DomainXml?> EditsOfAsync(RegisteredGuest guest, DomainXml local)
    {
        var portable = await sources.MakePortableAsync(local, guest.Definition);
        var print = PlainFingerprint(portable);
        if (print == PlainFingerprint(guest.Definition) || IsAsWritten(local, portable))
        {
            return null;
        }
        // A disk that has moved to another kind of domain has other driver options than the stored element.
        var rendered = await sources.TryRenderAsync(guest.Definition);
        var isSame = rendered is not null && print == PlainFingerprint(await sources.MakePortableAsync(rendered));
        return isSame ? null : portable;
    }

    /// <summary>G10: the definition and the record get their error policy at different times. A clone's record has no NVRAM path.</summary>
    static string PlainFingerprint(DomainXml portable) =>
        DeviceLayout.SortedFingerprint(FirmwareFiles.WithoutDefaultPath(ErrorPolicy.Corrected(portable)));

    /// <summary>Whether libvirt's definition is as the node has left it, or has the content of its own revision.</summary>
    bool IsAsWritten(DomainXml local, DomainXml portable)
    {
        var (print, accepted) = (PortableXml.Fingerprint(portable), folder.Read($".{local.Uuid}.defined"));
        // Version 1.1.0 stored the unsorted fingerprint.
        return DeviceLayout.SortedFingerprint(portable) == accepted || print == accepted
            || print == PortableXml.RevisionOf(local)?.Split('-')[^1];
    }
}
