using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Guests.Live;

/// <summary>
/// R46: estimates the space for copying a running guest's data, and refuses a copy that does not fit before anything is changed.
/// </summary>
sealed class CopyEstimate(LiveHost host, LiveGuest guest, LiveDisk disk)
{
    /// <summary>
    /// The extra space needed because a volume is extended ahead of its writes, and a pull pauses before it reaches the reserve.
    /// </summary>
    static long SlackBytes(PoolSpace space) =>
        GrowthPolicy.Default.MinimumWatermarkBytes + CowSizes.RoundUp(ReserveWatch.LeadBytes, space.ExtentBytes);

    public async Task RequireCompactionAsync()
    {
        var space = await host.Volumes.SpaceAsync();
        // Be stricter than the check for the subsequent pull, whose estimate includes the qcow2 tables.
        var extra = SlackBytes(space) + disk.Image.SizeBytes / 4096 + (1 << 20);
        await RequireAsync(space, disk.Top.AllocatedBytes, extra, () => DataBytesAsync(disk.Top), "compacted");
    }

    public Task RequireMoveAsync(PoolSpace target) => RequireAsync(
        target, disk.Top.AllocatedBytes, SnapshotList.WithoutTemplate(disk.Volumes).Skip(1).Sum(snapshot => snapshot.AllocatedBytes),
        () => DataBytesAsync(disk.Top), "moved");

    public async Task RequireMergeAsync(VolumeInfo source, VolumeInfo target, bool pulls)
    {
        var space = await host.Volumes.SpaceAsync();
        // QEMU 7.2 commits the zeros of any layer but the top as data, and 10.0 does not.
        var writesZeros = !pulls && source.Uuid != disk.Top.Uuid && await guest.Orders.VersionAsync() < new Version(10, 0);
        var mostBytes = writesZeros || target.Slot!.Format == VolumeFormat.Raw ? source.Slot!.CapacityBytes : source.AllocatedBytes;
        try
        {
            await RequireAsync(space, mostBytes, pulls ? SlackBytes(space) : 0, () => GrowthAsync(source, target, writesZeros), "merged");
        }
        catch (Refusal full) when (writesZeros && full.Code == RefusalCode.NoSpace)
        {
            throw Refusal.NoSpace($"{full.Message} This QEMU also writes trimmed ranges, so the merge may fit while the guest is off.");
        }
    }

    /// <summary>For a backup that copies these disks whole. Their layers may overlap, so only the largest of each is certain.</summary>
    public static async Task RequireStagingAsync(LiveHost host, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        var mostBytes = disks.Sum(disk => disk.Volumes.Sum(volume => volume.AllocatedBytes));
        await MaintenanceSpace.RequireAsync(await host.Volumes.SpaceAsync(), mostBytes, async () =>
        {
            var bytes = 0L;
            foreach (var disk in disks)
            {
                bytes += await new CopyEstimate(host, guest, disk).LargestLayerBytesAsync();
            }
            return bytes;
        }, $"guest '{guest.Name}' has an I/O thread and a QEMU before 9.0, so its backup needs a temporary copy, which was not started");
    }

    async Task<long> LargestLayerBytesAsync()
    {
        try
        {
            return (await Task.WhenAll(disk.Volumes.Select(DataBytesAsync))).Max();
        }
        catch (Qcow2Refused)
        {
            // The image has grown while it was read. The backup still stops at the reserve.
            return 0;
        }
    }

    Task RequireAsync(PoolSpace space, long mostBytes, long extraBytes, Func<Task<long>> measure, string verb) =>
        MaintenanceSpace.RequireAsync(space, mostBytes + extraBytes, async () =>
        {
            try
            {
                // G3: a flush would wait for held writes.
                await (host.WhyNoSwitch([disk.Top.Uuid]) is null ? guest.Orders.FlushAsync(disk.Image.Node) : Task.CompletedTask);
            }
            catch (QmpCommandException)
            {
                // The guest is out of space. The tables that are already on disk suffice for an estimate.
            }
            try
            {
                return await measure() + extraBytes;
            }
            catch (Qcow2Refused)
            {
                // The image has grown while it was read. The job still stops at the reserve.
                return extraBytes;
            }
        }, $"disk '{disk.Top.Alias ?? disk.Top.Name}' was not {verb}");

    async Task<long> DataBytesAsync(VolumeInfo volume)
    {
        using var image = host.Volumes.OpenImage(volume.Uuid);
        return volume.Slot!.Format == VolumeFormat.Raw ? volume.AllocatedBytes : await Qcow2Union.DataBytesAsync(image);
    }

    async Task<long> GrowthAsync(VolumeInfo source, VolumeInfo target, bool writesZeros)
    {
        if (target.Slot!.Format == VolumeFormat.Raw)
        {
            return await host.Volumes.RawGrowthAsync(source, target, mayPunch: !writesZeros, host.Ending);
        }
        // For a pull from a raw volume, the overlap is unknown: this is the least that is needed.
        if (source.Slot!.Format == VolumeFormat.Raw)
        {
            return await DataBytesAsync(source) - target.AllocatedBytes;
        }
        using var from = host.Volumes.OpenImage(source.Uuid);
        using var into = host.Volumes.OpenImage(target.Uuid);
        return await Qcow2Union.EndAsync(from, into, disk.Image.SizeBytes, writesZeros) - into.SizeBytes;
    }
}
