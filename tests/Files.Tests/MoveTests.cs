using OvirtSpm.Contracts;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Files.Tests;

/// <summary>Moves between a directory and a LUN.</summary>
public sealed class MoveTests
{
    [Fact]
    public async Task A_raw_disk_from_a_LUN_is_recorded_as_sparse()
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var (directory, lun) = (await share.LeadAsync(cells: true), await LunAsync());
        await lun.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "raw", "db"));

        Assert.Equal("sparse", (await MoveAsync(lun, directory.Pool, new Progress<double>())).Allocation);
    }

    [Theory]
    [InlineData(true, "also contains the disk 'old'")]
    [InlineData(false, "contains notes, which belongs to no volume")]
    public async Task A_chain_that_shares_its_folder_is_refused_before_the_copy(bool withDisk, string words)
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var (directory, lun) = (await share.LeadAsync(cells: true), await LunAsync());
        var disk = await directory.CreateAsync(size: 1 << 20, alias: "db");
        await directory.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "db" });
        await (withDisk
            ? directory.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", disk.Image, 1 << 20, "cow", "old"))
            : File.WriteAllTextAsync(share.At($"images/{disk.Image}/notes"), "", TestContext.Current.CancellationToken));

        var refusal = await Assert.ThrowsAsync<Refusal>(() => MoveAsync(directory.Pool, lun, new NoCopy()));

        Assert.Contains(words, refusal.Message, StringComparison.Ordinal);
    }

    static async Task<LeadingPool> LunAsync() => (await TestPool.LeadAsync(await TestDomain.LunAsync(MovePools.There, 1 << 20))).Pool;

    static Task<VolumeReply> MoveAsync(LeadingPool from, LeadingPool to, IProgress<double> progress) => to.ReceiveVolumeAsync(
        from.Leaving(new RequestId(0, Guid.NewGuid(), 1)), "db", $"{new RequestId(0, Guid.NewGuid(), 1)}", progress, default);

    sealed class NoCopy : IProgress<double>
    {
        public void Report(double value) => Assert.Equal(0, value);
    }
}
