namespace OvirtSpm.EndToEnd.Cli;

[Trait("suite", "cli")]
public sealed class CliOfflineTrimTests
{
    [Fact]
    public async Task The_data_of_a_deleted_disk_is_discarded_also_from_the_ends_of_thin_volumes_that_have_its_extents()
    {
        using var scratch = new CliScratch();
        var (lun, source, copy) = (scratch.PathOf("lun"), scratch.PathOf("source"), scratch.PathOf("copy"));
        await using (var file = File.Create(lun))
        {
            file.SetLength(12L << 30);
        }
        var content = new byte[24 << 20];
        new Random(1).NextBytes(content);
        await File.WriteAllBytesAsync(source, content);
        await RunAsync("domain", "create", "--io-timeout", "1", "--watchdog-timeout", "0");
        await RunAsync("volume", "import", source, "--format", "raw", "--alias", "kept");
        await RunAsync("volume", "import", source, "--format", "raw", "--alias", "old");
        await RunAsync("volume", "delete", "old");
        await RunAsync("volume", "create", "new", "--size", "64M", "--count", "3");
        var beforeMiB = await UsedMiBAsync();

        await RunAsync("domain", "trim");

        Assert.InRange(beforeMiB - await UsedMiBAsync(), 22, 30);
        await RunAsync("domain", "check");
        await RunAsync("volume", "export", "kept", copy, "--format", "raw");
        var exported = await File.ReadAllBytesAsync(copy);
        Assert.True(content.AsSpan().SequenceEqual(exported));

        async Task RunAsync(params string[] words) => (await CliSpm.RunAsync([.. words, "--domain", lun])).Succeeded();

        async Task<int> UsedMiBAsync() => int.Parse((await CliTool.RunAsync("du", "-m", lun)).Split('\t')[0]);
    }
}
