using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Released;

public sealed class ThirdReleaseTests() : ReleasedDataTests("76d3736")
{
    [Theory]
    [InlineData("lun")]
    [InlineData("file")]
    [Trait("suite", "formats")]
    public async Task The_flat_volume_and_the_rules_of_a_domain_are_read(string kind)
    {
        var domain = await SharedAsync(kind);
        var rules = (await SpmAsync(domain, "domain", "info")).GetProperty("space");
        Assert.Equal(16L << 40, rules.GetProperty("maxDiskBytes").GetInt64());
        if (kind == "lun")
        {
            Assert.Equal(("quick", true), (rules.GetProperty("takeover").GetString(), rules.GetProperty("discard").GetBoolean()));
        }
        Assert.Equal("17 0 0", await ContentAsync(domain, "vm-100-disk-0.qcow2"));
    }

    [Fact]
    [Trait("suite", "formats")]
    public async Task The_newest_automatic_backup_is_restored()
    {
        using var lun = await CliLun.WithDomainAsync();
        await SpmAsync(lun.Path, "volume", "restore", $"{await UnpackAsync("backups")}/nightly-lun", "--disk", "db", "--alias", "back");
        Assert.Equal("17 34 51", await ContentAsync(lun.Path, "back"));
    }
}
