using LvmMetadata.Tests.Support;
using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Store;

namespace LvmMetadata.Tests;

/// <summary>The metadata holds about 145,000 segments, so a pool of 100 TiB needs at least five extents per segment at any age.</summary>
public sealed class AgeingTests(ITestOutputHelper output)
{
    private const long ExtentsPerTib = 8192;

    public static TheoryData<Workload> Workloads => [.. Enum.GetValues<Workload>()];

    public static MatrixTheoryData<Workload, double> WorkloadsAndLevels => new(Enum.GetValues<Workload>(), [0.8, 0.9]);

    [Theory]
    [MemberData(nameof(Workloads))]
    public void A_small_pool_stays_in_few_segments(Workload workload) => Age(workload, ExtentsPerTib / 8, disks: 10, level: 0.9);

    [Theory]
    [MemberData(nameof(WorkloadsAndLevels))]
    [Trait("suite", "sim")]
    public void A_pool_of_1_TiB_stays_in_few_segments(Workload workload, double level) => Age(workload, ExtentsPerTib, disks: 60, level);

    [Theory(Explicit = true)]
    [MemberData(nameof(WorkloadsAndLevels))]
    [Trait("suite", "sim")]
    public void A_pool_of_100_TiB_stays_in_few_segments(Workload workload, double level) =>
        Age(workload, 100 * ExtentsPerTib, disks: 1900, level);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_growing_volume_shares_a_run_only_with_a_volume_that_ends_before_it(bool inOneCommit)
    {
        var draft = new VolumeGroupDraft((await MetadataReader.ReadAsync([await Lab.NewGroupAsync()])).Group!);
        var total = draft.FreeExtents;
        Create("a", 0, 1);
        Create("b", 1, 1);
        Create("c", 2, 1);
        Create("wall", 43, total - 43);

        // The 40 free extents follow the end of c.
        Assert.Equal(23, Grow("a"));
        // Now that c ends elsewhere, no volume can grow into the first 20 of them.
        draft.Give("c", draft.Find("c")!.Uuid, [new ExtentRun(0, 42, 1)], [], TestClock.Now, "h");
        Assert.Equal(3, Grow("b"));

        void Create(string name, long at, long extents) =>
            Assert.IsType<EditOutcome.Done>(draft.CreateLinear(name, Lab.Uuid(9 + (int)at), extents, [], TestClock.Now, "h", new(0, at)));

        long Grow(string name)
        {
            draft = inOneCommit ? draft : new VolumeGroupDraft(draft.Build(draft.From.Seqno + 1, 2, TestClock.Now, "d", "h"));
            Assert.IsType<EditOutcome.Done>(draft.Extend(name, 2));
            return draft.Find(name)!.Segments[^1].Areas[0].StartExtent;
        }
    }

    private void Age(Workload workload, long extents, int disks, double level)
    {
        var worst = new AgeingPool(workload, extents, disks, level, seed: 1).Age(turnovers: 20);
        output.WriteLine($"{workload}, {level:0%} full: at most {worst:0.000} segments per extent");
        Assert.InRange(worst, 0.001, 0.2);
    }
}
