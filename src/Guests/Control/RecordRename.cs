using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Guests.Control;

/// <summary>H33: the steps of a rename on one host. The guest stays registered, and its record blocks starts until the last one.</summary>
sealed class RecordRename(
    DefinitionStore store, GuestLocator locator, RecordRestoration restoration, LocalRemoval removal, GuestRuns runs, GuestFolder folder)
{
    public async Task<RegisteredGuest> CheckAsync(RegisteredGuest guest, string name)
    {
        await removal.CheckAsync(guest);
        if (folder.HasLibvirtSnapshots(guest.Name) && LibvirtFiles.TryRead(folder.DefinitionOf(guest.Name))?.Uuid == guest.Uuid)
        {
            throw Refusal.Conflict("libvirt has snapshots or checkpoints of the guest, which it cannot rename. Delete them with virsh.");
        }
        RequireFree(guest, [name]);
        var renamed = PortableXml.Edit(ArchiveOf(guest, name).Definition, copy => FirmwareFiles.UseDefaults(copy));
        if ((folder.FindNvramSharer(renamed) ?? folder.FindRegisteredNvramSharer(renamed)) is { } sharer)
        {
            throw Refusal.Conflict($"guest '{sharer}' was once named '{name}', and keeps its UEFI variables under that name. Choose "
                + "another name.");
        }
        return guest;
    }

    public RegisteredGuest RequireFree(RegisteredGuest guest, IReadOnlyList<string> names)
    {
        var others = LibvirtFiles.Read(folder.Root).Select(one => one.Domain).Where(domain => domain.Uuid != guest.Uuid);
        if (others.FirstOrDefault(domain => names.Contains(domain.Name)) is { Name: var name })
        {
            throw Refusal.Conflict($"libvirt has another guest named '{name}'. Choose another name, or remove that guest there with "
                + $"{Advice.Undefine(name)}.");
        }
        return guest;
    }

    public async Task<RegisteredGuest> RunAsync(RegisteredGuest guest, string name, GuestNotes notes)
    {
        PortabilityCheck.RequireName(name);
        var archive = ArchiveOf(RecordSteps.RequireBlocked(guest), name);
        if (await locator.FindAsync(name) is { } found && found.Guest.Uuid != guest.Uuid)
        {
            throw Refusal.Conflict($"the pool has got another guest named '{name}' meanwhile. Rename this one to another name.");
        }
        guest = await store.RenameAsync(guest, name);
        // The definition comes from the pool itself, so it needs none of the warnings about an archive.
        guest = await restoration.EndRollbackAsync(guest, archive, new GuestNotes());
        return await runs.ResetAsync(guest, notes);
    }

    static GuestArchive ArchiveOf(RegisteredGuest guest, string name)
    {
        var record = guest.Record is { Unfinished: not null } blocked ? blocked : guest.Valid;
        return new(RenamedDefinition.Of(DomainXml.Parse(record.Xml), name), FirmwareState.Of(record));
    }
}
