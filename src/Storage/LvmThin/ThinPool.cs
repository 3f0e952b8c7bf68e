using System.Diagnostics;
using OvirtSpm.Coordination;
using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>A domain's thin pool. It starts small and grows on demand, because lvm2 cannot shrink a pool.</summary>
/// <param name="readGroup">Reads the current state of the volume group.</param>
sealed class ThinPool(Func<Task<ThinGroup>> readGroup, Lvm lvm, DeviceMapper? kernel)
{
    /// <summary>Well below the minute after which the kernel fails writes that wait for space.</summary>
    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>The usage at which the metadata is extended. If it fills up, the pool becomes read-only and needs a repair.</summary>
    const int MetadataPercent = 75;

    /// <summary>Just below the kernel's limit for the size of a pool's metadata.</summary>
    const long MaxMetadataBytes = 15L << 30;

    readonly SemaphoreSlim gate = new(1);
    (long UsedBytes, long At) seen;
    double bytesPerSecond;
    TimeSpan latency;

    /// <summary>Why the last maintenance step failed; null if it succeeded.</summary>
    volatile string? failure;

    /// <returns>Null if the pool is not active.</returns>
    public PoolState? StateOf(ThinGroup group) => kernel?.StatusOf(group.PoolMap) is var (_, table, status) ? PoolState.Parse(table, status) : null;

    /// <summary>
    /// Grows the pool if necessary, and checks that it has space. This prevents a deadlock: an lvm2 command holds its lock while it waits
    /// for guest writes, which may be waiting for an extend that needs the same lock.
    /// </summary>
    /// <param name="what">The start of the error message, such as "volume X was not created".</param>
    /// <exception cref="Refusal">The pool is inactive, read-only or full.</exception>
    public async Task<ThinGroup> ReadyAsync(string what)
    {
        await StepAsync();
        var group = await readGroup();
        var state = StateOf(group)
            ?? throw Refusal.Unavailable($"{what}: the pool {group.Group.Name}/{group.Pool.Name} is not active. "
                + $"'lvchange -ay {Shell.Word(group.Group.Name)}/{Shell.Word(group.Pool.Name)}' reports why.");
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

    /// <summary>Polls the pool and grows it as needed, until it is stopped.</summary>
    public Task TendAsync(BackgroundLoops loops, CancellationToken stop) => loops.EveryAsync("growing the pool", PollInterval, async () =>
    {
        try
        {
            await StepAsync();
            failure = null;
        }
        catch (Exception later) when (Defects.IsExpected(later))
        {
            // Another program may be changing the group, or a device may be missing. The pool's own warning has the consequence.
            failure = later.Message.TrimEnd('.');
        }
    }, stop);

    /// <summary>Grows the pool during a copy, which may run without a node.</summary>
    public Task TendAsync(CancellationToken copied) =>
        TendAsync(new BackgroundLoops(TimeProvider.System, DiagnosticLog.Node.Logger), copied);

    /// <summary>The pool's conditions that need an operator's attention.</summary>
    public IReadOnlyList<string> Warnings(ThinGroup group, PoolState? state)
    {
        var (name, pool) = (group.Group.Name, $"{group.Group.Name}/{group.Pool.Name}");
        return state is null ? [$"the pool {pool} is not active: 'lvchange -ay {Shell.Word(pool)}' reports why"]
            : Broken(group, state) is { } problem ? [problem]
            : failure is { } why ? [$"the pool {pool} cannot grow, and guest writes will fail once it is full: {why}"]
            : IsLow(state) && group.FreeBytes == 0 ? [$"the metadata of pool {pool} uses {SizeText.Format(state.UsedMetadata)} of "
                + $"{SizeText.Format(state.MetadataBytes)}, and volume group {name} has no space left to extend it: "
                + $"run 'vgextend {Shell.Word(name)} DEVICE', or delete volumes"]
            : [];
    }

    static string? Broken(ThinGroup group, PoolState state) => !state.NeedsCheck && state.IsWritable ? null
        : "the kernel no longer writes the metadata of pool "
            + $"{group.Group.Name}/{group.Pool.Name}{(state.NeedsCheck ? " (needs_check)" : "")}. Stop everything that uses its volumes, "
            + $"run 'lvchange -an --select pool_lv={Shell.Word(group.Pool.Name)} {Shell.Word(group.Group.Name)}' and "
            + $"'lvchange -an {Shell.Word(group.Group.Name)}/{Shell.Word(group.Pool.Name)}', then "
            + $"'lvconvert --repair {Shell.Word(group.Group.Name)}/{Shell.Word(group.Pool.Name)}'";

    static bool IsLow(PoolState state) => state.UsedMetadata * 100 >= state.MetadataBytes * MetadataPercent;

    async Task StepAsync()
    {
        using var turn = await gate.EnterAsync();
        var group = await readGroup();
        if (StateOf(group) is not { } state || Broken(group, state) is not null)
        {
            return;
        }
        Measure(state);
        var (pool, extent) = ($"{group.Group.Name}/{group.Pool.Name}", group.Group.ExtentSizeBytes);
        if (IsLow(state) && group.FreeBytes >= extent && state.MetadataBytes < MaxMetadataBytes)
        {
            var more = Math.Clamp(state.MetadataBytes / extent * extent, extent, Math.Max(extent, group.FreeBytes / 2 / extent * extent));
            await lvm.RunAsync($"cannot extend the metadata of pool {pool}", "lvextend", "--poolmetadatasize", $"+{more}b", pool);
            group = await readGroup();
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
        // While the pool can grow, writes wait for space. Once it cannot, they fail immediately, so that the guest gets an error.
        group = await readGroup();
        // Reread the status, because the kernel can report a full pool as error_if_no_space until it has grown.
        state = StateOf(group) ?? state;
        var canGrow = RoomOf(group, state) >= extent;
        if (canGrow == state.FailsWhenFull)
        {
            await lvm.RunAsync($"pool {pool} was not changed", "lvchange", "--errorwhenfull", canGrow ? "n" : "y", pool);
        }
    }

    /// <summary>The space that the pool's data may still take, leaving room to extend the metadata if it will need that.</summary>
    static long RoomOf(ThinGroup group, PoolState state) =>
        group.FreeBytes - (state.MetadataBytes < NewThinPool.MetadataOf(state.SizeBytes + group.FreeBytes, state.ChunkBytes) ? 2 * state.MetadataBytes : 0);

    /// <summary>Scales the growth steps to the group's size, because each extend briefly suspends all writes to the pool.</summary>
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
