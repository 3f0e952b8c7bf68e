using OvirtSpm.Leases;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Simulation.Choices;

namespace OvirtSpm.Simulation;

/// <summary>R62: a starting node and another machine want the same host id, and each write takes up to T.</summary>
public sealed class HostIdRaceTests
{
    private static readonly LeaseTiming Timing = new(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(60));
    private static readonly LeaseGeometry Geometry = LeaseGeometry.For(512, 1 << 20);

    [Theory]
    [InlineData("kept")]
    [InlineData("released")]
    [InlineData("unused")]
    public void R62_at_most_one_of_two_machines_gets_the_host_id(string state)
    {
        var winners = Enumerable.Range(1, 40).Select(seed => CountWinners((ulong)seed, state)).ToList();

        Assert.Equal(1, winners.Max());
    }

    private static int CountWinners(ulong seed, string state)
    {
        var choice = new SeededChoice(seed);
        var scheduler = new SimScheduler(choice);
        var disk = new SimDisk(512, new SparseBytes(Geometry.AlignBytes), scheduler, choice);
        SimPath[] paths = [new(1, disk, scheduler, choice), new(2, disk, scheduler, choice)];
        Task<bool> Begin(int machine, Func<LeaseKeeper, ILeaseArea, Task<bool>> work)
        {
            var (process, result) = (new SimProcess(scheduler), new TaskCompletionSource<bool>());
            var area = new SimBlockDevice(paths[machine], process, 0, Geometry.AlignBytes);
            var clock = new SimClock(scheduler, process, TimeSpan.FromHours(1), 0);
            var keeper = new LeaseKeeper(area, Geometry, "pool", 1, $"machine{machine}", Timing, clock, choice, (_, _) => null)
            {
                IsOwnGeneration = _ => machine == 0,
            };
            process.Post(async () => result.SetResult(await work(keeper, area)));
            return result.Task;
        }
        void Run(double seconds, params Task[] awaited) => scheduler.Run(
            scheduler.Now + TimeSpan.FromSeconds(seconds), () => awaited is not [] && awaited.All(task => task.IsCompleted));

        Run(60, Begin(0, (keeper, area) => PrepareAsync(keeper, area, state)));
        foreach (var path in paths)
        {
            path.Issuing = write => write.Held = TimeSpan.FromMilliseconds(1 + choice.Pick(9000, "the write takes"));
        }

        var rival = Begin(1, JoinAsync);
        // The rival takes a host id that was kept only after 8 T + W.
        Run((state == "kept" ? 138 : 0) + (choice.Pick(6000, "the restart takes") / 1000.0));
        var restarted = Begin(0, JoinAsync);
        Run(400, rival, restarted);
        return new[] { rival, restarted }.Count(joined => joined is { IsCompleted: true, Result: true });
    }

    private static async Task<bool> JoinAsync(LeaseKeeper keeper, ILeaseArea area)
    {
        var hasJoined = await keeper.JoinAsync(CancellationToken.None) is JoinOutcome.Joined;
        _ = hasJoined ? keeper.RunAsync(CancellationToken.None) : null;
        return hasJoined;
    }

    private static async Task<bool> PrepareAsync(LeaseKeeper keeper, ILeaseArea area, string state)
    {
        await LockspaceFormat.InitialiseAsync(area, Geometry, "pool", _ => 10);
        return state == "unused" || await keeper.JoinAsync(CancellationToken.None) is JoinOutcome.Joined
            && (state == "kept" || await keeper.LeaveAsync() is LeaveOutcome.Left);
    }
}
