using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Guests.Control;

/// <summary>Stores a guest's definition with other memory or processors. A running guest gets them at its next start.</summary>
sealed class HardwareChange(
    DefinitionStore store, DefinitionGate gate, LocalDefinitions local, LocalTidying tidying, DefinitionUpkeep upkeep)
{
    public async Task<RegisteredGuest> RunAsync(RegisteredGuest guest, GuestSettingsRequest request, GuestNotes notes)
    {
        DomainXml Changed(RegisteredGuest now) => GuestHardware.With(now.Definition, request.MemoryBytes, request.Cpus);

        // H34: the new revision would replace an edit that was just made with virsh.
        await tidying.TrySaveEditsAsync(guest);
        guest = await store.ReadAsync(guest.Volume);
        if (PortableXml.Fingerprint(Changed(guest)) == PortableXml.Fingerprint(guest.Definition))
        {
            return guest;
        }
        await gate.RequireAcceptedAsync(Changed(guest));
        guest = await store.ChangeAsync(guest, async now => await gate.ReviseAsync(now.Valid, Changed(now), new GuestNotes()));
        await upkeep.PublishAsync(guest);
        try
        {
            if (await local.FindAsync(guest) is not null)
            {
                await local.DefineAsync(guest, notes);
            }
        }
        catch (Refusal failed)
        {
            notes.Warnings.Add($"libvirt on this host keeps the former definition until the guest's next start: {failed.Message}");
        }
        return guest;
    }
}
