using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Restarts;

namespace OvirtSpm.Guests.Control;

/// <summary>Starts a registered guest on this host because a user has asked for that.</summary>
sealed class ManualStart(
    LiveHost host, DefinitionStore store, LibvirtStarter starts, GuestAdmission admission, StartObstacles obstacles, SavedMemory memory,
    LocalDefinitions local, HaltedGuests halted, GuestFolder folder)
{
    string Self => host.Membership.Identity.Name;

    public async Task<DefinitionReply> RunAsync(RegisteredGuest guest, StartGuestRequest request)
    {
        if (request.OnlyIfWanted && !guest.Valid.IsWanted())
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not started, because it has been stopped in the meantime.");
        }
        if (request.NeedsAdmission)
        {
            await admission.RequireAsync(guest);
        }
        var notes = new GuestNotes();
        var hasProcess = folder.HasProcess(guest.Name);
        if (!hasProcess)
        {
            guest = await memory.FollowAsync(guest);
            if (request.Force)
            {
                guest = await ForceAsync(guest, notes);
            }
            else
            {
                await obstacles.RefuseAsync(guest);
            }
        }
        OutsideData.RefuseElsewhere(guest, Self);
        var started = await obstacles.WithoutHookCheckAsync(guest.Uuid, () => starts.StartAsync($"{guest.Uuid}", isRestart: false));
        var isChanged = !hasProcess || await halted.ResumeAsync(guest) || guest.Valid.IsStopWanted;
        try
        {
            // A guest that was running already has begun no run, so its pending stop is still in the record.
            if (guest.Valid is { Restarts: not null } or { IsStopWanted: true })
            {
                await store.ChangeAsync(guest, now => now.Valid with { Restarts = null, IsStopWanted = false });
            }
        }
        catch (Refusal failed)
        {
            notes.Warnings.Add($"its earlier restarts still count: {failed.Message}");
        }
        return notes.AddTo(started with { Changed = isChanged });
    }

    async Task<RegisteredGuest> ForceAsync(RegisteredGuest guest, GuestNotes notes)
    {
        if (AllowedHosts.WhyNot(guest, Self) is { } why)
        {
            notes.Warnings.Add(why);
        }
        if (await obstacles.IsSavedElsewhereAsync(guest.Describe()))
        {
            guest = await memory.DiscardAsync(guest, notes);
        }
        if (guest.Valid.Outside is not null)
        {
            await local.DefineAsync(guest, notes, keepsEdits: false, dropsOverlays: true);
            guest = await store.ChangeAsync(guest, now => now.Valid with { Outside = null });
        }
        return guest;
    }
}
