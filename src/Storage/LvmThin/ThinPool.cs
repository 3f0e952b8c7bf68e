using System.Diagnostics;
using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>The thin pool of a domain: it begins small and grows while it is written, since lvm2 cannot make it smaller again.</summary>
/// <param name="look">The group as it is now.</param>
sealed class ThinPool(Func<Task<ThinGroup>> look, Lvm lvm, DeviceMapper? kernel)
{
    /// <summary>Well below the minute after which the kernel fails writes that wait for space.</summary>
    static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    /// <summary>Without free metadata the kernel takes no changes of the pool any more, and wants it repaired.</summary>
    const int MetadataPercent = 75;

    /// <summary>The kernel uses no more.</summary>
    const long MostMetadataBytes = 15L << 30;

    readonly SemaphoreSlim alone = new(1);
    (long UsedBytes, long At) seen;
    double bytesPerSecond;
    TimeSpan latency;

    /// <summary>Why the last attempt to look after the pool failed.</summary>
    volatile string? failure;

    /// <returns>Null: the pool is not active.</returns>
    public PoolState? StateOf(ThinGroup group) => kernel?.StatusOf(group.PoolMap) is var (_, table, status) ? PoolState.Parse(table, status) : null;

    /// <summary>Before anything is made: lvm2 holds its lock while it waits for writes of a guest, and these may wait for space that only lvm2 can give.</summary>
    /// <param name="what">What is not done otherwise.</param>
    /// <exception cref="Refusal">The pool must not be written, or is full.</exception>
    public async Task<ThinGroup> ReadyAsync(string what)
    {
        await StepAsync();
        var group = await look();
        var state = StateOf(group)
            ?? throw Refusal.Unavailable($"{what}: the pool {group.Group.Name}/{group.Pool.Name} is not active. "
                + $"'lvchange -ay {group.Group.Name}/{group.Pool.Name}' reports why.");
        if (Broken(group, state) is { } problem)
        {
            throw Refusal.Conflict($"{what}: {problem}.");
        }
        if (state.FreeBytes == 0)
        {
            throw Refusal.NoSpace($"{what}: all {SizeText.Format(state.SizeBytes)} of the pool is used, and it can grow by "
                + $"{SizeText.Format(group.FreeBytes)} in volume group {group.Group.Name}. Delete volumes, "
                + "or add a device with 'vgextend'.");
        }
        return group;
    }

    /// <summary>Until it is stopped.</summary>
    public async Task TendAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await StepAsync();
                failure = null;
            }
            catch (Exception later) when (later is IOException or Refusal)
            {
                // Another program works on the group, or a device is away: the next look tries again.
                failure = later.Message.TrimEnd('.');
            }
            await Task.Delay(LookInterval, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>What somebody should look at.</summary>
    public IReadOnlyList<string> Warnings(ThinGroup group, PoolState? state)
    {
        var (name, pool) = (group.Group.Name, $"{group.Group.Name}/{group.Pool.Name}");
        return state is null ? [$"the pool {pool} is not active: 'lvchange -ay {pool}' reports why"]
            : Broken(group, state) is { } problem ? [problem]
            : failure is { } why ? [$"the pool {pool} cannot grow, and guest writes will fail once it is full: {why}"]
            : IsLow(state) && group.FreeBytes == 0 ? [$"the metadata of pool {pool} uses {SizeText.Format(state.UsedMetadata)} of "
                + $"{SizeText.Format(state.MetadataBytes)}, and volume group {name} has no space left to extend it: "
                + $"run 'vgextend {name} DEVICE', or delete volumes"]
            : [];
    }

    static string? Broken(ThinGroup group, PoolState state) => !state.NeedsCheck && state.IsWritable ? null
        : "the kernel no longer writes the metadata of pool "
            + $"{group.Group.Name}/{group.Pool.Name}{(state.NeedsCheck ? " (needs_check)" : "")}. Stop everything that uses its volumes, "
            + $"run 'lvchange -an {group.Group.Name}/{group.Pool.Name}', then 'lvconvert --repair {group.Group.Name}/{group.Pool.Name}'";

    static bool IsLow(PoolState state) => state.UsedMetadata * 100 >= state.MetadataBytes * MetadataPercent;

    async Task StepAsync()
    {
        await alone.WaitAsync();
        try
        {
            var group = await look();
            if (StateOf(group) is not { } state || Broken(group, state) is not null)
            {
                return;
            }
            Measure(state);
            var (pool, extent) = ($"{group.Group.Name}/{group.Pool.Name}", group.Group.ExtentSizeBytes);
            if (IsLow(state) && group.FreeBytes >= extent && state.MetadataBytes < MostMetadataBytes)
            {
                var more = Math.Clamp(state.MetadataBytes / extent * extent, extent, Math.Max(extent, group.FreeBytes / 2 / extent * extent));
                await lvm.RunAsync($"cannot extend the metadata of pool {pool}", "lvextend", "--poolmetadatasize", $"+{more}b", pool);
                group = await look();
                state = StateOf(group) ?? state;
            }
            var (policy, room) = (PolicyOf(group), RoomOf(group, state));
            if (room >= extent && state.FreeBytes < policy.WatermarkBytes(bytesPerSecond, latency))
            {
                var target = policy.Next(state.SizeBytes, state.SizeBytes + room, bytesPerSecond, latency, state.UsedBytes).TargetBytes / extent * extent;
                if (target > group.Pool.SizeBytes)
                {
                    var began = Stopwatch.GetTimestamp();
                    await lvm.RunAsync($"cannot extend pool {pool}", "lvextend", "-L", $"{target}b", pool);
                    latency = Stopwatch.GetElapsedTime(began);
                }
            }
            // A write waits for as long as there is something to wait for; after that its guest has to know.
            group = await look();
            // Read again: the kernel shows a pool that ran full as failing, until it has grown.
            state = StateOf(group) ?? state;
            var canGrow = RoomOf(group, state) >= extent;
            if (canGrow == state.FailsWhenFull)
            {
                await lvm.RunAsync($"pool {pool} was not changed", "lvchange", "--errorwhenfull", canGrow ? "n" : "y", pool);
            }
        }
        finally
        {
            alone.Release();
        }
    }

    /// <summary>What data may still get: a pool that took the last extent for them could not keep its metadata from filling up.</summary>
    static long RoomOf(ThinGroup group, PoolState state) =>
        group.FreeBytes - (state.MetadataBytes < NewThinPool.MetadataOf(state.SizeBytes + group.FreeBytes, state.ChunkBytes) ? 2 * state.MetadataBytes : 0);

    /// <summary>Steps that suit the group: each one stops all writes of the pool for a moment.</summary>
    static GrowthPolicy PolicyOf(ThinGroup group)
    {
        var extent = group.Group.ExtentSizeBytes;
        var least = Math.Clamp(group.Group.TotalExtents / 64, 1, Math.Max(1, (1L << 30) / extent)) * extent;
        return new GrowthPolicy("pool", least, least, Math.Max(least, 64L << 30), TimeSpan.FromSeconds(30), least, LatencyFactor: 4, extent);
    }

    void Measure(PoolState state)
    {
        var now = Stopwatch.GetTimestamp();
        bytesPerSecond = seen.At == 0 ? 0 : Math.Max(0, state.UsedBytes - seen.UsedBytes) / Math.Max(0.001, Stopwatch.GetElapsedTime(seen.At, now).TotalSeconds);
        seen = (state.UsedBytes, now);
    }
}
