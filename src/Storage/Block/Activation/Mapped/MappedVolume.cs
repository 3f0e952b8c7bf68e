using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Block.Activation.Mapped;

/// <summary>A volume that device-mapper maps. Guest I/O bypasses this process, and continues after it exits.</summary>
/// <remarks>
/// An extend only appends to the table of an open map (R12). Load and resume are separate calls; a crash between them leaves an inactive
/// table, which the next load replaces.
/// </remarks>
sealed class MappedVolume(IDeviceMapper mapper, MapIdentity identity, string path, SegmentTable table, long maximumBytes, bool readOnly, TimeProvider clock)
    : IMappedVolume
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    readonly SemaphoreSlim changing = new(1);
    volatile SegmentTable table = table;
    volatile bool closed;

    /// <summary>The latest cut-off. While it waits for the storage, it holds <see cref="changing"/>.</summary>
    readonly SharedRun<Task> cutting = new();

    public MapIdentity Identity => identity;

    /// <summary>The path of the block device.</summary>
    public string SocketPath => path;

    public SegmentTable Table => table;

    public long AllocatedBytes => table.AllocatedBytes;

    public long SizeBytes => maximumBytes;

    public bool IsClosed => closed;

    /// <summary>Always 0: a write beyond the end fails immediately, so the volume must be extended before the guest gets there.</summary>
    public int HeldWrites => 0;

    public long ReserveBytes => 0;

    public bool OutlivesNode => true;

    public Task<IReadOnlyList<string>> UsersAsync(TimeSpan timeout) => UsersAsync(mapper, identity.Uuid, timeout, clock);

    /// <summary>
    /// Waits for a map to be closed. The kernel reports only an open count, so any remaining users are described as "a program".
    /// </summary>
    /// <remarks>udev opens a map for a moment whenever a program that wrote to it closes it.</remarks>
    public static async Task<IReadOnlyList<string>> UsersAsync(IDeviceMapper mapper, string uuid, TimeSpan timeout, TimeProvider clock)
    {
        var began = clock.GetTimestamp();
        while (await Task.Run(() => mapper.Find(uuid) is { OpenCount: > 0 }))
        {
            if (clock.GetElapsedTime(began) >= timeout)
            {
                return ["a program"];
            }
            await Pause.ForAsync(PollInterval, clock, CancellationToken.None);
        }
        return [];
    }

    public async Task<GrowOutcome> GrowAsync(SegmentTable next)
    {
        using var turn = await changing.EnterAsync();
        if (closed)
        {
            return Refused(GrowRefusal.Deactivated, "it is being deactivated");
        }
        if (next.RefusalAfter(table) is var (reason, why))
        {
            return Refused(reason, why);
        }
        return await Task.Run(() => Load(next));
    }

    public async Task<bool> RelocateAsync(SegmentTable next)
    {
        using var turn = await changing.EnterAsync();
        table = !closed && await Task.Run(() => Relocate(mapper, identity.Uuid, next)) ? next : table;
        return table == next;
    }

    /// <summary>R43: replaces the table of a read-only map. Returns once all reads through the old table have completed.</summary>
    public static bool Relocate(IDeviceMapper mapper, string uuid, SegmentTable next)
    {
        if (mapper.Find(uuid) is not { HasLive: true, ReadOnly: true })
        {
            return false;
        }
        mapper.Load(uuid, MapTable.Of(next), readOnly: true);
        mapper.Resume(uuid);
        return true;
    }

    public async Task SetAccessAsync(bool toReadOnly, long toBytes)
    {
        using var turn = await changing.EnterAsync();
        if (!closed)
        {
            await Task.Run(() => SetAccess(mapper, identity.Uuid, toReadOnly));
        }
        (readOnly, maximumBytes) = (toReadOnly, toBytes);
    }

    public Task<bool> StandByAsync(Func<Task<SegmentTable>> current, bool holdsReads) => Task.FromResult(false);

    /// <summary>Reloads the same table with another access mode. Returns once all writes through the old table have completed.</summary>
    public static void SetAccess(IDeviceMapper mapper, string uuid, bool readOnly)
    {
        if (mapper.Find(uuid) is { HasLive: true } map && map.ReadOnly != readOnly)
        {
            mapper.Load(uuid, map.Live, readOnly);
            mapper.Resume(uuid);
        }
    }

    public async Task<DeactivateOutcome> DeactivateAsync(TimeSpan limit)
    {
        if (cutting.Last is { IsCompleted: false } waiting)
        {
            return new DeactivateOutcome.StillWriting(1, waiting);
        }
        using var turn = await changing.EnterAsync();
        try
        {
            // The kernel removes a map only if it is not open, which implies that all writes through it have completed (R8).
            if (!await Task.Run(() => mapper.Remove(identity.Uuid)))
            {
                return new DeactivateOutcome.Open();
            }
            closed = true;
            mapper.RemoveNodes(identity.Name, identity.Group, identity.Volume);
            return new DeactivateOutcome.Returned();
        }
        catch (RemovalStuckException)
        {
            closed = true;
            throw;
        }
    }

    public async Task<DeactivateOutcome> CutOffAsync(TimeSpan limit)
    {
        closed = true;
        var cut = cutting.Join(() => Task.Run(async () =>
        {
            // Exclude extends: a table loaded between the cut-off's load and resume would become live instead of the error table.
            using var turn = await changing.EnterAsync();
            CutOff(mapper, identity.Uuid);
        }));
        try
        {
            await cut.WaitAsync(limit, clock);
            return new DeactivateOutcome.Returned();
        }
        catch (Exception late) when (late is TimeoutException or IOException)
        {
            // The caller must retry: until the cut-off succeeds, a program that has the map open can still write.
            return new DeactivateOutcome.StillWriting(1, cut);
        }
    }

    /// <summary>
    /// R11: makes all I/O fail, because the extents may have been reallocated. Returns once all earlier writes have completed.
    /// </summary>
    public static void CutOff(IDeviceMapper mapper, string uuid)
    {
        if (mapper.Find(uuid) is { } map)
        {
            FailFromNowOn(mapper, map);
        }
    }

    public static void FailFromNowOn(IDeviceMapper mapper, MapState map)
    {
        mapper.Load(map.Uuid, MapTable.Error(map.Live), map.ReadOnly);
        mapper.Resume(map.Uuid);
        mapper.RemoveWhenClosed(map.Uuid);
    }

    /// <summary>Leaves the map in the kernel; <see cref="DeactivateAsync"/> removes it.</summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    GrowOutcome Load(SegmentTable next)
    {
        var wanted = MapTable.Of(next);
        // Query the kernel for the live table, because lvchange or dmsetup may have changed it.
        if (mapper.Find(identity.Uuid) is not { HasLive: true } present)
        {
            return Refused(GrowRefusal.Deactivated, "it is no longer mapped in the kernel");
        }
        switch (MapPlan.For(present, identity.Name, wanted, readOnly))
        {
            case MapPlan.Refuse refuse:
                return Refused(GrowRefusal.NotAPrefix, refuse.Why);
            case MapPlan.Reload:
                mapper.Load(identity.Uuid, wanted, readOnly);
                mapper.Resume(identity.Uuid);
                break;
        }
        table = next;
        return new GrowOutcome.Grown(next.AllocatedBytes);
    }

    GrowOutcome.Refused Refused(GrowRefusal reason, string why) =>
        new(reason, $"The new layout of volume {identity.Volume} was not loaded: {why}. The current layout stays in effect; "
            + "get the current segments from the SPM.");
}
