using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Released;

public sealed class FourthReleaseTests() : NumberedReleaseTests("e392aff2")
{
    [Fact]
    [Trait("suite", "formats")]
    public async Task R52_branches_and_replaced_content_keep_their_names_and_paths_and_take_no_other_id()
    {
        var domain = Path.Combine(await UnpackAsync("branches"), "pool");
        var disks = File.ReadLines(Fixture("branches.txt")).Select(line => line.Split(' ')).ToList();
        var image = (await SpmAsync(domain, "volume", "info", "db")).GetProperty("image").GetString()!;
        await AssertKeptAsync();

        await SpmAsync(domain, "disk", "delete", "db", "--yes");
        await SpmAsync(domain, "disk", "delete", "one", "--yes");
        disks.RemoveAll(disk => disk[0] is "db" or "one");
        await AssertKeptAsync();
        var gone = await CliSpm.RunAsync("volume", "info", image, "--domain", domain);
        Assert.Contains("no volume has", gone.Error, StringComparison.Ordinal);

        await SpmAsync(domain, "disk", "snapshot", "two", "later");
        Assert.Equal(disks[2][1][^36..], (await SpmAsync(domain, "volume", "info", "two")).GetProperty("disk").GetString());

        async Task AssertKeptAsync()
        {
            foreach (var (name, path, first) in disks.Select(disk => (disk[0], disk[1], disk[2])))
            {
                var found = await SpmAsync(domain, "volume", "info", path[^36..]);
                Assert.Equal($"{first} 0 0", await ContentAsync(domain, name));
                Assert.Equal(name, found.GetProperty("alias").GetString());
            }
        }
    }
}
