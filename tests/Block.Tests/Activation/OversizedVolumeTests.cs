using OvirtSpm.Contracts;
using OvirtSpm.DataPath;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Activation;

/// <summary>R45: volumes that outgrow their nominal size.</summary>
public sealed class OversizedVolumeTests
{
    const long Extent = 128L << 20, SmallDisk = 100L << 20;

    [Fact]
    public async Task A_guest_gets_space_up_to_the_limit_and_over_commit_counts_it()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var disk = await term.CreateAsync(bytes: SmallDisk);

        var reply = await ExtendAsync(term, disk, 16);

        Assert.Equal((16 * Extent, 16 * Extent), (reply.AllocatedBytes, reply.MaximumBytes));
        Assert.Equal(16 * Extent, SpaceRules.Of(term.Term.Volumes.View()).PromisedBytes);
        Assert.Empty(term.Term.Volumes.Find(disk)!.Problems);
        Assert.Contains($"'spm volume compact {disk}'", (await Assert.ThrowsAsync<Refusal>(() => ExtendAsync(term, disk, 17))).Message);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    [InlineData(8192)]
    public void Headroom_never_takes_a_full_disk_beyond_its_nominal_size(long gibibytes)
    {
        var (nominal, full) = (CowSizes.MaximumBytes(gibibytes << 30), (gibibytes << 30) / 100 * 101);

        Assert.Equal(nominal, Plan(nominal - Extent).TargetBytes);
        Assert.InRange(Plan(nominal).ThresholdBytes!.Value, full, nominal - 1);
        Assert.InRange(Plan(nominal).TargetBytes, nominal + Extent, nominal + nominal / 10 + Extent);

        (long TargetBytes, long? ThresholdBytes) Plan(long size) =>
            GrowthPolicy.Default.Plan(size, nominal, CowSizes.LimitBytes(nominal), 1e9, TimeSpan.FromSeconds(1), full, 8L << 30);
    }

    static Task<ExtendVolumeReply> ExtendAsync(TestTerm term, Guid disk, int extents) =>
        term.Extension.ExtendAsync(new ExtendVolumeRequest(extents * Extent, 1, 1, null) { Volume = $"{disk}" });
}
