using System.Text.Json;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>One table of disk and backup commands. Each gives the same result on every kind of storage, or a clear refusal.</summary>
[Trait("suite", "local")]
public sealed class CommandsByKindTests
{
    const string NoChains = "a snapshot is a separate volume";

    /// <summary>FILE is an image of 4 MiB. A disk is shown as its name, its size in MiB, and whether it has the image's content.</summary>
    static readonly Row[] Table =
    [
        new("disk create empty 4M", "empty:4"),
        new("disk create empty 4M", Refusal: "already exists"),
        new("disk delete empty --yes --wipe", "") { OnLocal = "--wipe is not supported", Instead = "disk delete empty --yes" },
        new("disk import FILE --format raw --alias base", "base:4*"),
        new("volume template base"),
        new("disk resize base 8M", Refusal: "template"),
        new("disk create db --template base", "base:4* db:4*"),
        new("""volume set db --description {"DiskAlias":"db","DiskDescription":"billing"}"""),
        new("backup create db --auto --compress --to=BACKUPS"),
        new("disk snapshot db monday") { OnLocal = NoChains },
        new("disk resize db 8M", "base:4* db:8*"),
        new("disk resize db 4M", Refusal: "cannot shrink"),
        new("disk clone db copy", "base:4* copy:8* db:8*"),
        new("disk clone db copy", Refusal: "already exists"),
        new("disk rename copy trial", "base:4* db:8* trial:8*"),
        new("disk revert db@monday --yes", "base:4* db:4* trial:8*") { OnLocal = NoChains },
        new("disk compact db") { OnLocal = "only thin (cow) volumes" },
        new("snapshot delete db monday") { OnLocal = NoChains },
        new("disk protect trial"),
        new("disk delete trial --yes", Refusal: "protected"),
        new("disk unprotect trial"),
        new("disk delete trial --yes"),
        new("disk resize db 1T"),
        // The restore lowers what is promised, so it passes in a pool that is far above its limit.
        new("domain set --overcommit 100%"),
        new("disk create more 1G", Refusal: "over-commit of 100 %"),
        new("backup restore BACKUPS --in-place", "base:4* db:4*"),
        new("domain set --overcommit none"),
        new("backup restore BACKUPS --alias again", "again:4* base:4* db:4*"),
    ];

    static readonly byte[] Content = [.. Enumerable.Range(0, 4 << 20).Select(offset => (byte)(offset % 251))];

    [Theory]
    [InlineData("block")]
    [InlineData("file")]
    [InlineData("btrfs")]
    public async Task Each_command_gives_the_same_result_or_a_clear_refusal(string kind)
    {
        DemoTools.Need("qemu-img", "mkfs.btrfs");
        Assert.SkipUnless(kind != "btrfs" || Environment.IsPrivilegedProcess, "mounting a small file system needs root");
        using var small = kind == "btrfs" ? await SmallFileSystem.MountAsync(200L << 20, btrfs: true) : null;
        await using var cluster = await CreateAsync(kind, small);
        var node = await cluster.StartAsync(1);
        await (small is null ? NodeCluster.LeaderAsync([node]) : Task.CompletedTask);
        await File.WriteAllBytesAsync(cluster.Run.At("image"), Content, TestContext.Current.CancellationToken);
        Task<CliResult> SpmAsync(string line) => CliSpm.RunAsync(
            [.. line.Replace("FILE", cluster.Run.At("image")).Replace("BACKUPS", cluster.Run.At("backups")).Split(' '), "--url", node.Url]);

        foreach (var row in Table)
        {
            var result = await SpmAsync(row.Command);
            if ((row.Refusal ?? (small is null ? null : row.OnLocal)) is { } reason)
            {
                Assert.True(result.IsCivil().ExitCode != 0 && result.Error.Contains(reason, StringComparison.Ordinal), $"{result}");
                if (row.Instead is null)
                {
                    continue;
                }
                result = await SpmAsync(row.Instead);
            }
            result.Succeeded();
            if (row.Disks is not null)
            {
                Assert.Equal($"{row.Command}: {row.Disks}", $"{row.Command}: {await DisksAsync(SpmAsync, cluster.Run.At("export"))}");
            }
        }
        var (restored, template) = ((await SpmAsync("volume info db --json")).Json, (await SpmAsync("volume info base --json")).Json);
        Assert.Contains("billing", $"{restored.GetProperty("description")}", StringComparison.Ordinal);
        // In a chain, the restored content is complete and needs no template. On local storage, the template is only a setting.
        Assert.Equal(small is null ? null : $"{template.GetProperty("volume")}", Text(restored, "parent"));
    }

    static async Task<NodeCluster> CreateAsync(string kind, SmallFileSystem? small)
    {
        if (small is null)
        {
            return await (kind == "block" ? NodeCluster.CreateAsync(extent: "4M", ioTimeout: 3)
                : NodeCluster.InDirectoryAsync(ioTimeout: 3));
        }
        var place = Directory.CreateDirectory(Path.Combine(small.Path, "pool")).FullName;
        (await CliSpm.RunAsync("domain", "create", "--kind", kind, "--domain", place)).Succeeded();
        return NodeCluster.On(place, "");
    }

    /// <summary>The content that a restore has replaced is left out.</summary>
    static async Task<string> DisksAsync(Func<string, Task<CliResult>> spm, string file)
    {
        List<string> disks = [];
        var listed = (await spm("disk list --json")).Succeeded().Json.EnumerateArray().Select(disk => Text(disk, "name")!);
        foreach (var name in listed.Where(name => !name.Contains('@')).Order(StringComparer.Ordinal))
        {
            (await spm($"disk export {name} {file} --format raw --force")).Succeeded();
            var bytes = await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken);
            disks.Add($"{name}:{bytes.Length >> 20}{(bytes.AsSpan().StartsWith(Content) ? "*" : "")}");
        }
        return string.Join(' ', disks);
    }

    static string? Text(JsonElement json, string name) => json.TryGetProperty(name, out var value) ? value.GetString() : null;

    /// <param name="Disks">All disks afterwards; null to skip that check.</param>
    /// <param name="Refusal">Words of the refusal that every kind gives.</param>
    sealed record Row(string Command, string? Disks = null, string? Refusal = null)
    {
        /// <summary>Words of the refusal that only local storage gives.</summary>
        public string? OnLocal { get; init; }

        /// <summary>The command that reaches the same result after that refusal.</summary>
        public string? Instead { get; init; }
    }
}
