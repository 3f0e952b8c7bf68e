using static OvirtSpm.Guests.Records.MemoryState;

namespace OvirtSpm.Guests.Runs;

/// <summary>G7: keeps in a guest's record whether its host has saved memory, and discards that memory when a user says so.</summary>
sealed class SavedMemory(LiveHost host, DefinitionStore store, GuestFolder folder)
{
    static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);

    string Self => host.Membership.Identity.Name;

    /// <inheritdoc cref="GuestRecord.Memory"/>
    public static string? Of(GuestRecord record) => record.IsSaved() ? record.Memory ?? Managed : record.Memory;

    /// <inheritdoc cref="GuestRecord.Memory"/>
    public static string? AfterRun(GuestFolder folder, string guest, RunEnd? end)
    {
        if (folder.HasManagedSave(guest))
        {
            return Managed;
        }
        return end is { HasOwnSaveFile: true } ? OwnFile : null;
    }

    /// <summary>Corrects the state that libvirt's files show by what only the record knows.</summary>
    public static string StateWith(string state, string? memory) => (state, memory) switch
    {
        (GuestUserReply.Saved, Discarded) => GuestUserReply.Defined,
        (GuestUserReply.Defined, OwnFile) => GuestUserReply.Saved,
        _ => state,
    };

    /// <summary>On the guest's host, brings the record and libvirt's save file in step. It reads the storage only if they differ.</summary>
    public async Task<RegisteredGuest> FollowAsync(RegisteredGuest guest)
    {
        if (guest.Record?.DiscardsOn == Self && folder.HasLibvirt && host.Membership.IsValid)
        {
            // The guest may have run here, and been saved again, since this copy of the record was read.
            var record = (await store.ReadAsync(guest.Volume)).Valid;
            if (record.DiscardsOn == Self && (record.Host != Self || record.Memory == Discarded))
            {
                await DeleteFileAsync(guest);
            }
            guest = await store.ChangeAsync(guest, now => now.Valid.DiscardsOn == Self ? now.Valid with { DiscardsOn = null } : null);
        }
        if (Corrected(guest) is null || !host.Membership.IsValid)
        {
            return guest;
        }
        return await store.ChangeAsync(guest, Corrected);
    }

    /// <summary>The record is changed first, so that this also works while the guest's host is away.</summary>
    public async Task<RegisteredGuest> DiscardAsync(RegisteredGuest guest, GuestNotes notes)
    {
        guest = await store.ChangeAsync(guest, now =>
            now.Valid.IsRunning ? null : With(now.Valid, Discarded) with { DiscardsOn = now.Valid.Host });
        // This host may have the memory of an earlier run.
        if (guest.Valid.Host != Self)
        {
            await DeleteFileAsync(guest);
        }
        if (guest.Valid.IsRunning)
        {
            return guest;
        }
        if (guest.Valid.Host is not { } last || last == Self)
        {
            return await FollowAsync(guest);
        }
        try
        {
            var member = (await host.Node().HostsAsync()).FirstOrDefault(one => one.Name == last && one.MayAnswer())
                ?? throw Refusal.Unavailable("its node is not running.");
            await host.PeerAt(member.Url!).DiscardMemoryAsync($"{guest.Uuid}").WaitAsync(AnswerLimit, host.Clock);
        }
        catch (Exception failed) when (failed is Refusal or TimeoutException)
        {
            notes.Warnings.Add($"'{last}' has not deleted the file with the guest's memory yet: {failed.Message.TrimEnd('.')}. If "
                + $"the file stays, run {Advice.DiscardSavedMemory(guest.Name)} there");
        }
        return guest;
    }

    /// <summary>A guest that should run has to boot if its memory is gone.</summary>
    static GuestRecord With(GuestRecord record, string? memory) => record with
    {
        Memory = memory, Down = record.Down == DownCause.Saved && memory is null or Discarded ? DownCause.WithHost : record.Down,
    };

    async Task DeleteFileAsync(RegisteredGuest guest)
    {
        if (folder.HasManagedSave(guest.Name) && !folder.HasNamesake(guest.Definition))
        {
            await folder.Libvirt.DiscardMemoryAsync(guest.Uuid);
        }
    }

    bool IsStoppedHere(RegisteredGuest guest) =>
        guest.Record is { IsRunning: false, IsMoving: false } record && record.Host == Self && folder.HasLibvirt;

    GuestRecord? Corrected(RegisteredGuest guest)
    {
        if (!IsStoppedHere(guest) || guest.Valid.Memory is Discarded or OwnFile)
        {
            return null;
        }
        var next = With(guest.Valid, folder.HasManagedSave(guest.Name) ? Managed : null);
        return next == guest.Valid ? null : next;
    }
}
