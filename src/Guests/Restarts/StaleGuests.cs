namespace OvirtSpm.Guests.Restarts;

/// <summary>H27: destroys the QEMU of a marked guest that was restarted elsewhere while this host was cut off.</summary>
/// <remarks>That QEMU cannot write any more (F2), but it has the guest's MAC and IP addresses.</remarks>
sealed class StaleGuests(LiveHost host, DefinitionStore store, GuestRuns runs, HeldDisks held)
{
    public async Task DestroyAllAsync()
    {
        var open = runs.Traces.UnfinishedRuns;
        foreach (var seen in store.Seen.Where(guest => open.Contains(guest.Uuid) && IsStale(guest)).ToList())
        {
            var guest = await store.ReadAsync(seen.Volume);
            if (IsStale(guest) && await held.AllAsync(guest.Definition, fence: null) is [var holder, ..])
            {
                await host.Libvirt.DestroyAsync(guest.Uuid);
                host.Log.Warn(
                    $"the QEMU of guest '{guest.Name}' on this host was destroyed, because the guest now runs on '{holder.Host}'");
            }
        }
    }

    bool IsStale(RegisteredGuest guest) => guest.Record is { IsMoving: false } && runs.RunsStale(guest) && RestartMark.IsIn(guest.Record);
}
