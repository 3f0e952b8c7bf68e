namespace OvirtSpm.Guests.Control;

/// <summary>Serves the commands that control a guest, or passes them to the domain that has the guest's record.</summary>
sealed class GuestControl(
    DefinitionStore store, GuestLocator locator, GuestDoubles doubles, ManualStart start, GuestShutdown shutdown, GuestSettings settings,
    GuestAdmission admission, SavedMemory memory, GuestInventory inventory, RunFacts facts, GuestFolder folder) : IGuestCommands
{
    public Task<DefinitionReply> StartAsync(string guest, StartGuestRequest request) =>
        locator.ServeAsync(guest, own => start.RunAsync(own, request),
            node => (request.NeedsAdmission ? node.For(new Caller(Role.Operator, "an operator")) : node).StartGuestAsync(guest, request));

    public async Task<bool> IsKnownAsync(string guest) => folder.Published.Contains(guest) || await store.FindAsync(guest) is not null
        || Guid.TryParse(guest, out var uuid) && LibvirtFiles.In(folder.Location, "*.xml").Exists(published => published.Uuid == uuid);

    public Task<HostLoadReply> LoadAsync(string? guest) =>
        guest is null ? Task.FromResult(admission.Load())
            : locator.ServeAsync(guest, admission.LoadForAsync, node => node.LoadAsync(guest));

    public Task<IReadOnlyList<GuestRunReply>> RunsAsync(string? guest) => facts.ListAsync(guest);

    public async Task<DefinitionReply> StopAsync(string guest, StopGuestRequest request)
    {
        await doubles.RequireOneRecordAsync(guest.Trim());
        return await locator.ServeAsync(guest, own => shutdown.StopAsync(own, request), node => node.StopGuestAsync(guest, request));
    }

    public async Task<DefinitionReply> SetAsync(string guest, GuestSettingsRequest request)
    {
        await doubles.RequireOneRecordAsync(guest.Trim());
        return await locator.ServeAsync(guest, own => settings.ChangeAsync(own, request), node => node.SetGuestAsync(guest, request));
    }

    public async Task<DiscardMemoryReply> DiscardMemoryAsync(string guest)
    {
        guest = guest.Trim();
        if (await locator.FindAsync(guest) is not null)
        {
            await doubles.RequireOneRecordAsync(guest);
            return await locator.ServeAsync(guest, DiscardMemoryAsync, node => node.DiscardMemoryAsync(guest));
        }
        // An operator has no rights to the host's other guests.
        var user = (await inventory.UsersAsync()).Find(one => one.Name == guest || $"{one.Uuid}" == guest) ?? throw Refusal.NotFound(
            $"no guest '{guest}' is registered, and none on this host has a disk in this domain. Name its host with --on.");
        await folder.Libvirt.DiscardMemoryAsync(user.Uuid);
        return new(user.Name);
    }

    public async Task<bool> MayHaveSavedGuestsAsync() => folder.HasLibvirt || await store.HasAnyAsync();

    public async Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request) =>
        await store.FindAsync(guest) is { } found ? await shutdown.PowerOffAsync(found, request) : throw GuestLocator.NotRegistered(guest);

    public async Task<DefinitionReply> RereadAsync(string guest) =>
        (await store.FindAsync(guest))?.Describe() ?? throw GuestLocator.NotRegistered(guest);

    async Task<DiscardMemoryReply> DiscardMemoryAsync(RegisteredGuest guest)
    {
        var notes = new GuestNotes();
        await memory.DiscardAsync(guest, notes);
        return new(guest.Name, notes.Warnings is [] ? null : notes.Warnings);
    }
}
