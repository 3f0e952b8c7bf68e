namespace OvirtSpm.Walk;

/// <summary>The walk's checks can fail.</summary>
public sealed class ModelTests
{
    static readonly Content empty = Content.Zeros(4 * BlockBytes);

    [Fact]
    public void Only_an_unacknowledged_write_may_be_lost()
    {
        Assert.Null(empty.Write(1, 2, stamp: 7, isCertain: false).Compare(empty.ToBytes()));
        Assert.Equal("block 1 has 0 instead of 7", empty.Write(1, 2, stamp: 7).Compare(empty.ToBytes()));
        Assert.Equal("block 3 has foreign data instead of 0", empty.Compare([.. empty.ToBytes()[1..], 1]));
    }

    [Fact]
    public void A_snapshot_is_one_version_of_its_disk_and_stays_that_version()
    {
        var disk = new Disk("d1", Pool.Main, empty);
        var snapshot = disk.Record("s1", () =>
        {
            disk.Change(content => content.Write(0, 1, stamp: 1));
            disk.Change(content => content.Write(1, 1, stamp: 2));
        });

        Assert.Throws<Fault>(() => snapshot.Verify("only the later write", empty.Write(1, 1, stamp: 2).ToBytes()));
        snapshot.Verify("only the earlier write", empty.Write(0, 1, stamp: 1).ToBytes());
        Assert.Throws<Fault>(() => snapshot.Verify("both writes", disk.Content.ToBytes()));
    }

    [Theory]
    [InlineData("d1", "2 disks are named d1")]
    [InlineData("scratch", "volumes have leaked")]
    public void A_volume_that_the_model_lacks_is_reported(string alias, string problem)
    {
        var volumes = new[] { "d1", alias }.Select(name => new Volume(Pool.Main, new JsonObject
        {
            ["volume"] = $"{Guid.NewGuid()}", ["alias"] = name, ["state"] = "ready", ["virtualSizeBytes"] = empty.SizeBytes,
            ["allocatedBytes"] = ExtentBytes,
        }));

        Assert.StartsWith(problem, Retry.Try(() => VolumeCheck.Run([new Disk("d1", Pool.Main, empty)], [.. volumes]))?.Message);
    }

    [Fact]
    public void Printed_steps_can_be_read_back()
    {
        Assert.Equal("compact d1 5 & kill-node - 6", $"{Assert.Single(Step.Parse(["", "compact  d1 5 & kill-node - 6  # step 1"]))}");
        Assert.Throws<FormatException>(() => Step.Parse(["compress d1 5"]));
    }
}
