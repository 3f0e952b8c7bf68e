using OvirtSpm.Guests.Records;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>Reads and writes guest volumes in a directory, with direct I/O.</summary>
sealed class FileGuestVolumes(FileDomain domain) : IGuestVolumes
{
    public async Task<T> ReadAsync<T>(VolumeInfo volume, Func<SegmentTable, Task<T>> read)
    {
        using var file = Open(volume, readOnly: true);
        return await read(TableOf(file));
    }

    public async Task<IReadOnlyDictionary<Guid, GuestRecord>> ScanAsync(IReadOnlyList<VolumeInfo> volumes) =>
        await RecordScan.ReadAsync(volumes, volume => ReadAsync(volume, GuestRecord.ReadAsync));

    public async Task<T> ChangeAsync<T>(VolumeInfo volume, Func<SegmentTable, Task<T>> change)
    {
        using var file = Open(volume, readOnly: false);
        // F2: the server rejects the writes of a host that has lost this lock.
        if (!file.TryLock())
        {
            throw IGuestVolumes.Busy(volume);
        }
        IGuestVolumes.RequireSame(volume, (await domain.Storage.RecentAsync()).Find(volume.Uuid));
        return await change(TableOf(file));
    }

    IOpenFile Open(VolumeInfo volume, bool readOnly) => domain.Share.OpenFile(
        $"images/{volume.Slot!.Image}/{volume.Name}", readOnly, domain.SectorSize, GuestLabel.SizeBytes, isSerial: true);

    static SegmentTable TableOf(IOpenFile file) => new([new VolumeSegment(file.Data, 0, GuestLabel.SizeBytes)], 0, 0);
}
