using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Guests.Control;

/// <summary>Removes what this host has of a guest that is being deleted, so that a later guest of that name inherits nothing.</summary>
sealed class LocalRemoval(LiveHost host, RecordRestoration restoration, LocalDefinitions local, KeptGuests kept, GuestFolder folder)
{
    /// <summary>H33: takes the steps of <see cref="UndefineAsync"/> that can be refused, and removes nothing.</summary>
    public Task CheckAsync(RegisteredGuest guest) => PrepareAsync(guest);

    public async Task UndefineAsync(RegisteredGuest guest, GuestNotes notes)
    {
        if (await PrepareAsync(guest) is not var (files, isDefined))
        {
            return;
        }
        if (isDefined)
        {
            await folder.Libvirt.UndefineWithSnapshotsAsync(guest.Uuid);
        }
        else if (LibvirtFiles.TryRead(folder.DefinitionOf(guest.Name))?.Uuid == guest.Uuid)
        {
            notes.Warnings.Add($"libvirt is not running on '{host.Membership.Identity.Name}', and keeps the guest's definition. Remove "
                + $"it there with {Advice.Undefine($"{guest.Uuid}")}");
        }
        try
        {
            files.Delete();
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            notes.Warnings.Add($"the guest's firmware files were not removed: {failed.Message}");
        }
        folder.Forget(guest.Uuid);
    }

    /// <returns>Null if the name belongs to another guest on this host.</returns>
    async Task<(FirmwareFiles Files, bool IsDefined)?> PrepareAsync(RegisteredGuest guest)
    {
        var defined = await local.FindUnderAnyNameAsync(guest);
        var domain = defined ?? (guest.Record is { } record ? DomainXml.Parse(record.Xml) : null);
        if (domain is null || folder.HasNamesake(domain))
        {
            return null;
        }
        await restoration.RequireStoppedHereAsync(guest);
        var files = FirmwareFiles.Of(domain, folder.Root);
        files = folder.FindNvramSharer(domain) is null ? files : files with { Nvram = null };
        var firmware = files.Read();
        // H11, H12: only this host may have these edits or this state.
        if (defined is not null || !firmware.IsEmpty)
        {
            kept.Keep(domain, firmware);
        }
        return (files, defined is not null);
    }
}
