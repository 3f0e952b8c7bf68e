using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Files.Tests;

/// <summary>In a pool that is above its limit, a request passes exactly if its final state does not raise the promised space.</summary>
public sealed class OvercommitProperties
{
    const long Unit = 1L << 40;

    readonly HashSet<string> passed = [], refused = [];
    LeadingPool pool = null!;
    Random random = null!;
    bool isOnLun;
    int names;

    public static TheoryData<bool, int> Walks =>
        [.. new[] { (true, 1), (false, 3), (true, 2), (false, 4) }.Take(Sweep.Count(sample: 2, whole: 4))];

    [Theory]
    [MemberData(nameof(Walks))]
    [Trait("sweep", "sim")]
    public async Task Only_requests_that_raise_the_final_promise_are_refused(bool onLun, int seed)
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        pool = onLun ? (await TestPool.LeadAsync(await TestDomain.LunAsync(MovePools.There, 1 << 20))).Pool
            : (await share.LeadAsync(cells: true)).Pool;
        (isOnLun, random) = (onLun, new Random(seed));
        await CreateAsync("db");
        for (var step = 0; step < 60; step++)
        {
            var (kind, run) = await ChooseAsync();
            var before = (await pool.AskAsync(new SpaceRequest(OvercommitPercent: 1))).PromisedBytes;
            var refusal = await Record.ExceptionAsync(run);
            await pool.AskAsync(new SpaceRequest(OvercommitPercent: 0));
            if (refusal is not null)
            {
                Assert.Contains("over-commit of 1 %", refusal.Message, StringComparison.Ordinal);
                await run();
            }
            var isRaised = pool.Space().PromisedBytes > before;
            Assert.True(isRaised == refusal is not null, $"step {step}, {kind}: from {before} to {pool.Space().PromisedBytes}. {refusal}");
            (isRaised ? refused : passed).Add(kind);
        }
        Assert.Superset(new HashSet<string> { "revert", "backup", "compact" }, passed);
        Assert.Superset(new HashSet<string> { "snapshot", "resize" }, refused);
        Assert.True(!onLun || passed.Contains("restore"), "no restore has passed");
    }

    async Task<(string Kind, Func<Task> Run)> ChooseAsync()
    {
        var top = await pool.AskAsync(new GetVolumeRequest("db"));
        var snapshots = (await pool.AskAsync(new ListSnapshotsRequest("db"))).Snapshots;
        var (bytes, name) = (random.Next(1, 4) * Unit, $"name{++names}");
        return random.Next(10) switch
        {
            0 or 1 when snapshots.Count > 0 =>
                ("revert", Change(new VolumeChange.Revert(snapshots[random.Next(snapshots.Count)].Volume))),
            2 => ("backup", () => BackUpAsync(top)),
            3 => ("compact", CompactAsync),
            4 => ("resize", Change(new VolumeChange.Resize(top.VirtualSizeBytes + Unit / 16))),
            5 => ("create", () => CreateAsync(name)),
            6 or 7 when isOnLun => ("restore", () => pool.ImportVolumeAsync(
                new($"{Guid.NewGuid()}", null, 0, "cow", null, Replaces: "db"), TestSource.Of(bytes), new Progress<double>(), default)),
            _ => ("snapshot", Change(new VolumeChange.CreateSnapshot(name))),
        };
    }

    Func<Task> Change(VolumeChange change) => () => pool.AskAsync(change with { Volume = "db" });

    Task CreateAsync(string name) => pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, Unit, "cow", name));

    async Task BackUpAsync(VolumeReply top)
    {
        var task = LiveMark.TaskOf(1, (ulong)names);
        await pool.AskAsync(new LiveStep.Scratch([new(Guid.Parse(top.Volume), Guid.NewGuid(), top.VirtualSizeBytes)]) { Task = task });
        await pool.AskAsync(new LiveStep.End(LiveEnding.Settled) { Task = task });
    }

    async Task CompactAsync()
    {
        await Change(new VolumeChange.CreateSnapshot(SnapshotLabel.Compaction))();
        await Change(new VolumeChange.Pull(SnapshotLabel.Compaction))();
    }
}
