using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Runs;

/// <summary>H6: notices when a running guest's firmware files differ from what this host has saved.</summary>
sealed class FirmwareChanges(TimeProvider clock)
{
    static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    /// <summary>When each running guest's files were last read.</summary>
    readonly ConcurrentDictionary<Guid, long> reads = [];

    /// <summary>The checksum of the files that this host last saved, and the sequence of that save.</summary>
    readonly ConcurrentDictionary<Guid, (string Checksum, long Sequence)> saves = [];

    public bool IsDue(Guid guest) => !reads.TryGetValue(guest, out var at) || clock.GetElapsedTime(at) >= CheckInterval;

    /// <returns>The state to save; null if it is unchanged, or is being written.</returns>
    public FirmwareState? Find(RegisteredGuest guest, FirmwareFiles files)
    {
        // At the first check, libvirt or QEMU may still be creating the files.
        var (checksum, isFirst) = (files.Read().Checksum, !reads.ContainsKey(guest.Uuid));
        reads[guest.Uuid] = clock.GetTimestamp();
        if (isFirst || saves.GetValueOrDefault(guest.Uuid) == (checksum, guest.Record?.Sequence))
        {
            return null;
        }
        // The second read follows at once, so that a guest that changes its state every few seconds is saved too.
        var again = files.Read(flushes: true);
        return again.Checksum == checksum ? again : null;
    }

    public void NoteSave(RegisteredGuest guest, FirmwareState state) => saves[guest.Uuid] = (state.Checksum, guest.Valid.Sequence);

    /// <summary>The next check is the first of a new run.</summary>
    public void Restart(Guid guest) => reads.TryRemove(guest, out _);

    public void Forget(Guid guest)
    {
        reads.TryRemove(guest, out _);
        saves.TryRemove(guest, out _);
    }
}
