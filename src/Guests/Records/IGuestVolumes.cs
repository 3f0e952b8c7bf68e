using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Guests.Records;

/// <summary>Port: access to the contents of guest volumes, on any host and without the SPM.</summary>
interface IGuestVolumes
{
    /// <summary>Takes no lock, so a half that another host is writing may be torn.</summary>
    Task<T> ReadAsync<T>(VolumeInfo volume, Func<SegmentTable, Task<T>> read);

    /// <summary>Reads many records for less than <see cref="ReadAsync"/> would need. None is older than the start of the call.</summary>
    /// <returns>The valid records by volume. Reading a missing one by itself shows why it is missing.</returns>
    Task<IReadOnlyDictionary<Guid, GuestRecord>> ScanAsync(IReadOnlyList<VolumeInfo> volumes);

    /// <summary>Excludes all other writers, deletions and relocations.</summary>
    /// <exception cref="Refusal">Another host has the volume, and <paramref name="change"/> was not called.</exception>
    Task<T> ChangeAsync<T>(VolumeInfo volume, Func<SegmentTable, Task<T>> change);

    static Refusal Busy(VolumeInfo volume) => Refusal.Conflict($"{volume.Alias} is being changed; try again.");

    static void RequireSame(VolumeInfo before, VolumeInfo? now)
    {
        if (now is not { Tags.IsUsable: true } || now.Tags.Slot != before.Tags.Slot || now.Slot.Guest() != before.Slot.Guest())
        {
            throw Refusal.NotFound($"{before.Alias} was moved or deleted in the meantime.");
        }
    }
}
