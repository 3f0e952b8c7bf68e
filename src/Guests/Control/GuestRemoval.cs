using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Libvirt;

namespace OvirtSpm.Guests.Control;

/// <summary>Removes what this host has of a guest that is being deleted, so that a later guest of that name inherits nothing.</summary>
sealed class GuestRemoval(GuestRestoration restoration, LocalDefinitions local, KeptGuests kept, GuestFolder folder)
{
    public async Task UndefineAsync(RegisteredGuest guest, GuestNotes notes)
    {
        var defined = await local.FindUnderAnyNameAsync(guest);
        var domain = defined ?? (guest.Record is { } record ? DomainXml.Parse(record.Xml) : null);
        if (domain is null || folder.HasNamesake(domain))
        {
            return;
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
        if (defined is not null)
        {
            await folder.Libvirt.UndefineAsync(guest.Uuid);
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
}
