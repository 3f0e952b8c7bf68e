using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Control;

/// <summary>Serves <c>spm guest start</c>, <c>stop</c> and <c>set</c>, or passes them to the domain that has the guest's record.</summary>
sealed class GuestControl(
    LiveHost host, DefinitionStore store, GuestLocator locator, GuestDoubles doubles, GuestStarts starts, GuestShutdown shutdown,
    GuestSettings settings, GuestRecords records, GuestAdmission admission, LocalDefinitions local, GuestFolder folder) : IGuestCommands
{
    public Task<DefinitionReply> StartAsync(string guest, StartGuestRequest request) =>
        ServeAsync(guest, own => StartAsync(own, request),
            node => (request.NeedsAdmission ? node.For(new Caller(Role.Operator, "an operator")) : node).StartGuestAsync(guest, request));

    public async Task<RecordStepReply> StepAsync(string guest, RecordStep step)
    {
        await (step.Action == RecordAction.Read ? Task.CompletedTask : doubles.RequireOneRecordAsync(guest.Trim()));
        return await ServeAsync(guest, own => records.StepAsync(own, step), node => node.RecordStepAsync(guest, step));
    }

    public async Task<bool> IsKnownAsync(string guest) => folder.Published.Contains(guest) || await store.FindAsync(guest) is not null
        || Guid.TryParse(guest, out var uuid) && LibvirtFiles.In(folder.Location, "*.xml").Exists(published => published.Uuid == uuid);

    public Task<HostLoadReply> LoadAsync(string? guest) =>
        guest is null ? Task.FromResult(admission.Load()) : ServeAsync(guest, admission.LoadForAsync, node => node.LoadAsync(guest));

    public async Task<DefinitionReply> StopAsync(string guest, StopGuestRequest request)
    {
        await doubles.RequireOneRecordAsync(guest.Trim());
        return await ServeAsync(guest, own => shutdown.StopAsync(own, request), node => node.StopGuestAsync(guest, request));
    }

    public async Task<DefinitionReply> SetAsync(string guest, GuestSettingsRequest request)
    {
        await doubles.RequireOneRecordAsync(guest.Trim());
        return await ServeAsync(guest, own => settings.ChangeAsync(own, request), node => node.SetGuestAsync(guest, request));
    }

    public async Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request) =>
        await store.FindAsync(guest) is { } found ? await shutdown.PowerOffAsync(found, request) : throw GuestLocator.NotRegistered(guest);

    public async Task<DefinitionReply> RereadAsync(string guest) =>
        (await store.FindAsync(guest))?.Describe() ?? throw GuestLocator.NotRegistered(guest);

    async Task<T> ServeAsync<T>(string guest, Func<RegisteredGuest, Task<T>> here, Func<NodeClient, Task<T>> there)
    {
        var found = await locator.FindAsync(guest.Trim()) ?? throw GuestLocator.NotRegistered(guest.Trim());
        if (found.Own is { } own)
        {
            return await here(own);
        }
        await using var node = new NodeClient(found.Node!);
        return await there(node);
    }

    async Task<DefinitionReply> StartAsync(RegisteredGuest guest, StartGuestRequest request)
    {
        if (request.OnlyIfWanted && !guest.Valid.IsWanted())
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not started, because it has been stopped in the meantime.");
        }
        await (request.NeedsAdmission ? admission.RequireAsync(guest) : Task.CompletedTask);
        var (self, notes) = (host.Membership.Identity.Name, new GuestNotes());
        if (AllowedHosts.WhyNot(guest, self) is { } why && !folder.HasProcess(guest.Name))
        {
            notes.Warnings.Add(request.OnlyIfWanted ? throw Refusal.Conflict($"{why}.") : why);
        }
        if (request.Force && guest.Valid.Outside is not null && !folder.HasProcess(guest.Name))
        {
            await local.DefineAsync(guest, notes, keepsEdits: false, dropsOverlays: true);
            guest = await store.ChangeAsync(guest, now => now.Valid with { Outside = null });
        }
        OutsideData.RefuseElsewhere(guest, self);
        var started = notes.AddTo(await starts.StartAsync($"{guest.Uuid}", isRestart: false));
        try
        {
            // A guest that was running already has begun no run, so its pending stop is still in the record.
            if (guest.Valid is { Restarts: not null } or { IsStopWanted: true })
            {
                await store.ChangeAsync(guest, now => now.Valid with { Restarts = null, IsStopWanted = false });
            }
            return started;
        }
        catch (Refusal failed)
        {
            return started with { Warnings = [.. started.Warnings ?? [], $"its earlier restarts still count: {failed.Message}"] };
        }
    }
}
