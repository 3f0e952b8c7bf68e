using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests;

[Trait("suite", "local")]
public class MetadataSpaceTests
{
    /// btrfs gave the whole disk to data, most of which is gone again; small files fill what is left for metadata.
    [Fact]
    public async Task A_file_system_that_runs_out_of_metadata_says_so_while_the_command_that_it_names_still_helps()
    {
        using var disk = new BtrfsDisk("256M");
        await using var domain = await disk.OwnAsync();
        Assert.Empty((await domain.Store.SpaceAsync()).Warnings);
        var files = Enumerable.Range(0, 30).Select(number => $"{disk.Mount}/data{number}").ToList();
        Assert.Contains(files, file => Tool.Try("fallocate", "-l", "8M", file).Code != 0);
        foreach (var file in files.Where((_, number) => number % 8 != 0))
        {
            File.Delete(file);
        }

        IReadOnlyList<string> warnings = [];
        for (var count = 0; warnings.Count == 0; count++)
        {
            File.WriteAllBytes($"{disk.Mount}/small{count}", new byte[2000]);
            if (count % 500 == 0)
            {
                Tool.Run("sync", "-f", disk.Mount);
                warnings = (await domain.Store.SpaceAsync()).Warnings;
            }
        }
        Assert.Contains("for metadata", Assert.Single(warnings), StringComparison.Ordinal);
        Tool.Run("bash", "-c", warnings[0].Split('\'')[1]);
        Assert.Empty((await domain.Store.SpaceAsync()).Warnings);
    }
}
