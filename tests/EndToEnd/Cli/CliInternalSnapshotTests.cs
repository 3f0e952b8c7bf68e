using System.Text.Json;
using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Cli;

/// <summary>Commands without a node, on a disk whose two upper layers have an internal snapshot, as has its base.</summary>
[Trait("suite", "formats")]
public sealed class CliInternalSnapshotTests : IDisposable
{
    const string Drop = "--drop-internal-snapshots";
    readonly CliScratch files = new();

    string Share => files.PathOf("share");

    [Theory]
    [InlineData("snapshot delete db second", "top")]
    [InlineData("snapshot delete db first", "middle")]
    [InlineData("volume merge db", "top")]
    [InlineData("volume collapse db", "top middle")]
    [InlineData("snapshot revert db first --yes", "top middle")]
    public async Task R63_a_removed_layer_is_named_with_its_internal_snapshots_and_needs_a_confirmation(string line, string lost)
    {
        var (bottom, command) = (await CreateAsync(), line.Split(' '));
        var before = await ContentsAsync();

        var refused = (await RunAsync(command)).Refused([Drop, .. lost.Split(' ').Select(name => $"'in-{name}'")]);

        Assert.DoesNotContain("in-base", refused.Error, StringComparison.Ordinal);
        Assert.Equal(before, await ContentsAsync());
        var advised = refused.Error.Split("run 'spm ") is [_, var rest] ? rest.Split('\'')[0].Split(' ') : [.. command, Drop];
        (await RunAsync(advised)).Succeeded();
        var saved = files.PathOf("saved");
        await QemuTool.RunAsync("qemu-img", "convert", "-l", "snapshot.name=in-base", "-O", "raw", bottom, saved);
        Assert.Equal(1, (await File.ReadAllBytesAsync(saved, TestContext.Current.CancellationToken))[0]);
    }

    [Fact]
    public async Task A_resize_and_a_reduction_keep_internal_snapshots()
    {
        await CreateAsync();

        await SpmAsync("disk", "resize", "db", "16M");
        var top = FileOf(await SpmAsync("volume", "reduce", "db"));

        await QemuTool.RunAsync("qemu-img", "check", top);
        await QemuTool.RunAsync("qemu-img", "convert", "-l", "snapshot.name=in-top", "-O", "raw", top, files.PathOf("saved"));
        Assert.Equal(3, (await File.ReadAllBytesAsync(files.PathOf("saved"), TestContext.Current.CancellationToken))[0]);
    }

    public void Dispose() => files.Dispose();

    /// <returns>The file of the base.</returns>
    async Task<string> CreateAsync()
    {
        QemuTool.Need("qemu-img", "qemu-utils");
        Directory.CreateDirectory(Share);
        await SpmAsync("domain", "create", "--kind", "file", "--one-host", "--io-timeout", "1");
        var bottom = await FillAsync(await SpmAsync("volume", "create", "db", "--size", "8M"), "in-base", 1);
        await FillAsync((await SpmAsync("snapshot", "create", "db", "--name", "first")).GetProperty("disk"), "in-middle", 2);
        await FillAsync((await SpmAsync("snapshot", "create", "db", "--name", "second")).GetProperty("disk"), "in-top", 3);
        return bottom;
    }

    async Task<string> FillAsync(JsonElement volume, string snapshot, int pattern)
    {
        var file = FileOf(volume);
        await QemuTool.RunAsync("qemu-io", "-c", $"write -P {pattern} 0 64k", file);
        await QemuTool.RunAsync("qemu-img", "snapshot", "-c", snapshot, file);
        return file;
    }

    string FileOf(JsonElement volume) =>
        Directory.GetFiles(Share, volume.GetProperty("volume").GetString()!, SearchOption.AllDirectories).Single();

    async Task<List<string>> ContentsAsync()
    {
        List<string> contents = [];
        var images = Directory.GetDirectories(Share, "images", SearchOption.AllDirectories).Single();
        foreach (var file in Directory.GetFiles(images, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal))
        {
            var bytes = await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken);
            contents.Add($"{file} {Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(bytes))}");
        }
        return contents;
    }

    Task<CliResult> RunAsync(params string[] words) => CliSpm.RunAsync([.. words, "--domain", Share]);

    async Task<JsonElement> SpmAsync(params string[] words) => (await RunAsync([.. words, "--json"])).Succeeded().Json;
}
