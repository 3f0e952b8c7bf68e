namespace OvirtSpm.EndToEnd.Cli;

[Trait("suite", "cli")]
public sealed class CliDirectoryRefusalTests
{
    [Fact]
    public async Task A_directory_refuses_the_guard_and_a_raw_disk_beyond_the_overcommit_limit()
    {
        using var files = new CliScratch();
        Task<CliResult> SpmAsync(string line) => CliSpm.RunAsync([.. line.Split(' '), "--domain", files.PathOf("")]);
        (await SpmAsync("domain create --kind file --io-timeout 1")).Succeeded();
        (await SpmAsync("domain guard on")).Refused("nothing to guard");

        (await SpmAsync("domain set --overcommit 100%")).Succeeded();
        (await SpmAsync("volume create db --size 1M --format raw")).Succeeded();
        Assert.SkipWhen(new DriveInfo(files.PathOf("")).TotalSize >= 7L << 40, "the file system has room for the largest disk");
        (await SpmAsync("volume extend db 7T")).Refused("over-commit");
    }
}
