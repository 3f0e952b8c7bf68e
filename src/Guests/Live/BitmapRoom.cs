using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Guests.Live;

/// <summary>R15: before a migration, extends the volumes in which QEMU could not store its bitmaps at the switchover.</summary>
/// <remarks>A guest that has not written since its start has had no extend, and a read beyond the end causes none (R47).</remarks>
static class BitmapRoom
{
    /// <summary>A bitmap also needs clusters for its table, the directory and their refcounts.</summary>
    const long OverheadBytes = 1 << 20;

    static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);

    /// <summary>Most bitmaps are sparse and fit anyway, so a failure does not stop the migration.</summary>
    public static async Task TryProvideAsync(LiveHost host, IReadOnlyList<Guid> volumes)
    {
        try
        {
            foreach (var volume in volumes.Where(_ => !host.Volumes.AreFiles))
            {
                await ProvideAsync(host, volume).WaitAsync(Limit, host.Clock);
            }
        }
        catch (Exception failed) when (Defects.IsExpected(failed) || failed is Qcow2Refused or QmpSessionException or QmpCommandException)
        {
            host.Log.Warn($"a migrating guest may lack the room to store its bitmaps: {failed.Message}");
        }
    }

    static async Task ProvideAsync(LiveHost host, Guid volume)
    {
        var (asked, watch) = host.Guests.Watches().FirstOrDefault(one => one.Watch.State.Disks.Any(disk => disk.Volume.Volume == volume));
        if (asked is null or { Borrowed: true } || watch.Orders is not { } orders
            || host.Find(volume) is not { } active || active.AllocatedBytes >= active.MaximumBytes)
        {
            return;
        }
        var open = (await orders.GraphAsync())?.Images.FirstOrDefault(image => host.VolumeAt(image.Path) == volume);
        var bitmapBytes = open?.Bitmaps.Where(bitmap => bitmap.IsPersistent)
            .Sum(bitmap => (open.SizeBytes / Math.Max(512, bitmap.GranularityBytes) / 8) + OverheadBytes);
        if (bitmapBytes is not > 0)
        {
            return;
        }
        using var image = host.Volumes.OpenImage(volume);
        // QEMU caches its refcounts, so they may not show the latest writes.
        var writtenBytes = watch.State.Disks.FirstOrDefault(disk => disk.Volume.Volume == volume)?.HighestWrittenBytes ?? 0;
        var neededBytes = Math.Max((await Qcow2End.FindAsync(image)).EndOffset, writtenBytes) + bitmapBytes.Value;
        if (neededBytes > active.AllocatedBytes)
        {
            // The last extent is the reserve.
            await host.Volumes.ExtendAsync(volume, Math.Min(neededBytes + DomainLimits.ExtentBytes, active.MaximumBytes));
        }
    }
}
