using OvirtSpm.Contracts;

namespace OvirtSpm.Simulation.Pool;

/// <summary>Steps of scripted scenarios at the default timeouts.</summary>
internal static class FailoverScenario
{
    public static readonly PoolOptions Proven = new(3, IoTimeoutSeconds: 10, WatchdogTimeoutSeconds: 60) { HasWatchdog = true };
    public static readonly PoolOptions Quick = Proven with { IsQuick = true };

    public static PoolWorld Settled(PoolOptions options, ulong seed, bool isBusy = true)
    {
        var world = new PoolWorld(options, seed);
        world.RunUntil(IsFull, Seconds(60), "an SPM");
        world.RunFor(Seconds(25) + TimeSpan.FromMilliseconds(world.Choice.Pick(20_500, "into the renewal interval")));
        if (isBusy)
        {
            new PoolClient(world, volumes: 4, meanMilliseconds: 200).Begin();
            world.RunUntil(w => w.Acknowledgements > 10, Seconds(60), "the first extends");
        }
        return world;
    }

    /// <summary>An extend is committed within so many seconds from now.</summary>
    public static void Serves(PoolWorld world, int within)
    {
        var (volume, began) = (MetadataCheck.VolumesOf(world.Group).MinBy(lv => lv.SizeBytes)!, world.Scheduler.Now);
        world.RunUntil(w => w.Leader is not null, Seconds(within), "an SPM");
        Assert.Null(Ask(world, new ExtendVolumeRequest(volume.SizeBytes + 1, null, null, null) { Volume = volume.Name }));
        Assert.InRange(world.Scheduler.Now - began, TimeSpan.Zero, Seconds(within));
    }

    public static Refusal? Ask<TReply>(PoolWorld world, IPoolRequest<TReply> request) =>
        Try(world, world.Leader!, () => world.Leader!.Pool!.AskAsync(request));

    public static Refusal? Try(PoolWorld world, PoolHost host, Func<Task> act)
    {
        Task? running = null;
        host.Post(() => running = act());
        world.RunUntil(_ => running is { IsCompleted: true }, Seconds(60), "an answer");
        return running!.IsCompletedSuccessfully ? null : Assert.IsType<Refusal>(running.Exception!.InnerException);
    }

    public static bool IsFull(PoolWorld world) => world.Leader?.LeadingTerm is { Fence.Deposed: null };

    public static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    /// <summary><c>spm host fence</c>.</summary>
    public static Task FenceAsync(PoolHost spm, PoolHost victim) =>
        spm.NeedingDiskAsync(() => spm.Pool!.AskAsync(new FenceHostRequest { Host = $"{victim.Id}", Force = true }));
}
