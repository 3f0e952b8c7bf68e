using System.Collections.Concurrent;
using System.Collections.Immutable;
using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>A domain's first LUN, together with the additional devices that are visible on this host.</summary>
/// <remarks>
/// The additional devices store only volume data, but waits for writes cover them too (R8), and the lock of R7 is taken on each. A device
/// with a previous process's writes in flight is treated as not visible.
/// </remarks>
sealed class LunSet(ILun first, IDeviceFinder finder, TimeProvider clock) : ILun, IOtherDevices
{
    /// <summary>The minimum interval between scans for a missing device. A scan opens every configured device.</summary>
    static readonly TimeSpan ScanInterval = TimeSpan.FromSeconds(5);

    /// <summary>How long a caller waits for a scan. An unresponsive device must not block reading the domain.</summary>
    static readonly TimeSpan ScanTimeout = TimeSpan.FromSeconds(2);

    readonly Lock guard = new();
    readonly HashSet<(long Offset, long Length)> locks = [];
    readonly ConcurrentDictionary<LvmUuid, (string Problem, long At)> missing = [];
    volatile ImmutableDictionary<LvmUuid, ILun> others = ImmutableDictionary<LvmUuid, ILun>.Empty;
    Task scanning = Task.CompletedTask;
    long scanningSince;
    bool closed, areWritesStopped;
    VolumeGroup? newest;

    public string Path => first.Path;

    public IReadOnlyList<string> DevicePaths => [first.Path, .. others.Values.Select(device => device.Path)];

    public int SectorSize => first.SectorSize;

    public long SizeBytes => first.SizeBytes;

    public IPvArea Metadata => first.Metadata;

    public IDataDevice Data => first.Data;

    public IOtherDevices Others => this;

    public IReadOnlyCollection<LvmUuid> Seen => [.. others.Keys];

    IDataDevice? IOtherDevices.Data(LvmUuid pv) => others.GetValueOrDefault(pv)?.Data;

    IPvArea? IOtherDevices.Metadata(LvmUuid pv) => others.GetValueOrDefault(pv)?.Metadata;

    public IControlDevice? Control(LvmUuid pv) => others.GetValueOrDefault(pv);

    public string Problem(LvmUuid pv) => missing.TryGetValue(pv, out var scan) ? scan.Problem : "";

    public ILeaseArea Window(long offsetBytes, long lengthBytes) => first.Window(offsetBytes, lengthBytes);

    public ILeaseArea Aside(long offsetBytes, long lengthBytes) => first.Aside(offsetBytes, lengthBytes);

    public bool TryLock(long offsetBytes, long lengthBytes)
    {
        lock (guard)
        {
            var taken = new List<ILun>();
            foreach (var lun in others.Values.Prepend(first))
            {
                if (!lun.TryLock(offsetBytes, lengthBytes))
                {
                    taken.ForEach(one => one.Unlock(offsetBytes, lengthBytes));
                    return false;
                }
                taken.Add(lun);
            }
            locks.Add((offsetBytes, lengthBytes));
            return true;
        }
    }

    public void Unlock(long offsetBytes, long lengthBytes)
    {
        lock (guard)
        {
            locks.Remove((offsetBytes, lengthBytes));
            foreach (var lun in others.Values.Prepend(first))
            {
                lun.Unlock(offsetBytes, lengthBytes);
            }
        }
    }

    public Task WhenControlWritesReturnedAsync() => Task.WhenAll(others.Values.Prepend(first).Select(lun => lun.WhenControlWritesReturnedAsync()));

    public Task WhenAllWritesReturnedAsync() => Task.WhenAll(others.Values.Prepend(first).Select(lun => lun.WhenAllWritesReturnedAsync()));

    public void StopWrites()
    {
        lock (guard)
        {
            areWritesStopped = true;
            foreach (var lun in others.Values.Prepend(first))
            {
                lun.StopWrites();
            }
        }
    }

    public Task RefreshSizeAsync()
    {
        lock (guard)
        {
            return closed ? Task.CompletedTask : Task.WhenAll(others.Values.Prepend(first).Select(lun => lun.RefreshSizeAsync()));
        }
    }

    public Task<long> MeasureAsync() => first.MeasureAsync();

    public async Task<(ILun? Device, string Problem)> FindAsync(LvmUuid pv, string hint)
    {
        if (newest?.PhysicalVolumes[0] is not { } recorded || !await finder.IsCloneAsync(recorded))
        {
            return await finder.FindAsync(pv, hint);
        }
        // R50: the recorded paths lead to the devices of the original pool.
        var (device, problem) = await finder.FindAsync(pv, "");
        return (device, $"{Path} is a clone of {recorded.DeviceHint}, so list the clones of the other devices in SPM_DEVICES; {problem}");
    }

    public void Leave(LvmUuid pv)
    {
        lock (guard)
        {
            var device = others.GetValueOrDefault(pv);
            others = others.Remove(pv);
            device?.Dispose();
        }
    }

    public async ValueTask DiscoverAsync(VolumeGroup group)
    {
        CloseRemoved(group);
        if (group.PhysicalVolumes.Any(pv => (pv.Index == 0 ? first : others.GetValueOrDefault(pv.Uuid))?.SizeBytes < group.EndOf(pv)))
        {
            await RefreshSizeAsync();
        }
        if (!Wanted(group).Any())
        {
            return;
        }
        Task current;
        TimeSpan left;
        lock (guard)
        {
            if (scanning.IsCompleted)
            {
                scanningSince = clock.GetTimestamp();
                scanning = ScanAsync([.. Wanted(group)], group);
            }
            (current, left) = (scanning, ScanTimeout - clock.GetElapsedTime(scanningSince));
        }
        if (left > TimeSpan.Zero)
        {
            await Task.WhenAny(current, Task.Delay(left, clock));
        }
    }

    public ILun Open(string path) => others.Values.FirstOrDefault(lun => lun.Path == path) ?? finder.Open(path);

    public string SharedNameOf(string path) => finder.SharedNameOf(path);

    public async Task<List<string>> EncryptionWarningsAsync() =>
        [.. (await finder.EncryptionOfAsync(DevicePaths)).Warnings(discards: false).Select(warning => warning.Text)];

    public bool IsSame(string typed, string path) => finder.IsSame(typed, path);

    public bool HasNoPath(string path) => finder.HasNoPath(path);

    public void Join(LvmUuid pv, ILun device)
    {
        lock (guard)
        {
            if (closed)
            {
                throw Refusal.Unavailable($"{device.Path} cannot be used: this program is exiting.");
            }
            if (others.ContainsKey(pv))
            {
                return;
            }
            ForgetAbandoned(device);
            var taken = new List<(long Offset, long Length)>();
            foreach (var (offset, length) in locks)
            {
                if (!device.TryLock(offset, length))
                {
                    taken.ForEach(one => device.Unlock(one.Offset, one.Length));
                    throw Refusal.Unavailable(
                        $"{device.Path}: earlier writes by this host are still in flight, or another process uses this host id there");
                }
                taken.Add((offset, length));
            }
            if (areWritesStopped)
            {
                device.StopWrites();
            }
            others = others.SetItem(pv, device);
            missing.TryRemove(pv, out _);
        }
    }

    public void Release(ILun device)
    {
        if (!others.Values.Contains(device))
        {
            device.Dispose();
        }
    }

    public void Dispose()
    {
        lock (guard)
        {
            closed = true;
            first.Dispose();
            foreach (var lun in others.Values)
            {
                lun.Dispose();
            }
        }
    }

    /// <summary>
    /// An addition that was interrupted has left the device open under a UUID that it never got. That handle's locks would keep this host
    /// from using the device. A write that is still in flight keeps them until it returns (R7).
    /// </summary>
    void ForgetAbandoned(ILun device)
    {
        foreach (var (pv, open) in others.Where(entry => newest?.PhysicalVolumes.Any(listed => listed.Uuid == entry.Key) != true))
        {
            if (open == device)
            {
                others = others.Remove(pv);
            }
            else if (finder.IsSame(open.Path, device.Path))
            {
                Leave(pv);
            }
        }
    }

    void CloseRemoved(VolumeGroup group)
    {
        lock (guard)
        {
            if (newest is not null && group.Version <= newest.Version)
            {
                return;
            }
            // R22: ignore removals in a foreign text, because this host may still be using the device.
            foreach (var pv in group.HasTripwire ? newest?.PhysicalVolumes ?? [] : [])
            {
                if (!group.PhysicalVolumes.Any(kept => kept.Uuid == pv.Uuid))
                {
                    Leave(pv.Uuid);
                }
            }
            newest = group;
        }
    }

    IEnumerable<PhysicalVolume> Wanted(VolumeGroup group) => group.PhysicalVolumes.Skip(1).Where(pv =>
        !others.ContainsKey(pv.Uuid) && (!missing.TryGetValue(pv.Uuid, out var scan) || clock.GetElapsedTime(scan.At) >= ScanInterval));

    async Task ScanAsync(PhysicalVolume[] wanted, VolumeGroup group)
    {
        // Yield, because the caller holds the lock.
        await Task.Yield();
        // A device that hangs must not delay the others.
        await Task.WhenAll(wanted.Select(async pv =>
        {
            var problem = await TryAttachAsync(pv, group);
            if (problem is not null)
            {
                missing[pv.Uuid] = (problem, clock.GetTimestamp());
            }
        }));
    }

    /// <returns>Why the device cannot be used; null on success.</returns>
    async Task<string?> TryAttachAsync(PhysicalVolume pv, VolumeGroup group)
    {
        ILun? device = null;
        try
        {
            (device, var problem) = await FindAsync(pv.Uuid, pv.DeviceHint);
            if (device is null)
            {
                return problem;
            }
            var end = group.EndOf(pv);
            if (device.SectorSize != SectorSize || device.SizeBytes < end)
            {
                problem = device.SectorSize != SectorSize
                    ? $"{device.Path} has {device.SectorSize}-byte sectors, but the domain uses {SectorSize}"
                    : $"{device.Path} has {device.SizeBytes} bytes, but its extents end at {end}";
                device.Dispose();
                return problem;
            }
            Join(pv.Uuid, device);
            Release(device);
            return null;
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            device?.Dispose();
            return failed.Message;
        }
    }
}
