using System.Text.Json;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Released;

/// What a release wrote opens whole. The disk 'db' has the bytes 17, 34 and 51 in its first three MiB.
public abstract class ReleasedDataTests(string release) : IDisposable
{
    readonly string fixtures = Path.Combine(AppContext.BaseDirectory, "Fixtures", "released", release);
    readonly CliScratch files = new();

    [Theory]
    [InlineData("lun")]
    [InlineData("file")]
    [Trait("suite", "formats")]
    public async Task A_shared_domain_is_listed_read_and_merged(string kind)
    {
        var domain = await SharedAsync(kind);
        await AssertListedAsync(kind, domain);
        Assert.Single((await SpmAsync(domain, "access", "list")).GetProperty("grants").EnumerateArray());
        Assert.Equal("17 0 0", await ContentAsync(domain, "db@first"));
        Assert.Equal("17 0 0", await ContentAsync(domain, "grün disk"));
        await SpmAsync(domain, "snapshot", "delete", "db", "first");
        Assert.Equal("17 34 51", await ContentAsync(domain, "db"));
    }

    [Fact]
    [Trait("suite", "formats")]
    public async Task Backups_are_restored_also_after_a_rebase_and_an_increment_is_no_disk()
    {
        var backups = Path.Combine(await UnpackAsync("backups"), "backups-lun");
        var full = Assert.Single(Directory.GetFiles($"{backups}/monday", "*.qcow2"));
        var disk = Path.GetFileNameWithoutExtension(full);
        var increment = $"{backups}/tuesday/{disk}.qcow2";
        using var lun = await CliLun.WithDomainAsync();
        // In a process of its own, so that its lock on the file is certainly gone before the rebase.
        using var import = CliSpm.Start("volume", "import", increment, "--format", "qcow2", "--domain", lun.Path);
        Assert.Contains("it is an increment", await import.StandardError.ReadToEndAsync(), StringComparison.Ordinal);
        await import.WaitForExitAsync();
        Assert.NotEqual(0, import.ExitCode);

        await QemuTool.RunAsync(QemuTool.Need("qemu-img", "qemu-utils"), "rebase", "-u", "-F", "qcow2", "-b", full, increment);
        await File.WriteAllTextAsync($"{backups}/monday/._{disk}.json", "Mac OS X", TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync($"{backups}/monday/._{disk}.qcow2", "Mac OS X", TestContext.Current.CancellationToken);
        await SpmAsync(lun.Path, "volume", "restore", $"{backups}/monday", $"{backups}/tuesday", "--alias", "back");
        Assert.Equal("17 34 51", await ContentAsync(lun.Path, "back"));
    }

    [Fact]
    [Trait("suite", "local")]
    public async Task A_btrfs_domain_is_listed_and_read()
    {
        CliLun.SkipWithoutLoop();
        var mount = Directory.CreateDirectory(files.PathOf("mount")).FullName;
        await QemuTool.RunAsync("mount", "-o", "loop", await ConvertAsync("btrfs"), mount);
        try
        {
            await AssertListedAsync("btrfs", mount);
            Assert.Equal("17 34 51", await ContentAsync(mount, "db"));
            Assert.Equal("17 0 0", await ContentAsync(mount, "base"));
        }
        finally
        {
            await QemuTool.RunAsync("umount", mount);
        }
    }

    public void Dispose()
    {
        files.Dispose();
        GC.SuppressFinalize(this);
    }

    protected string Fixture(string name) => Path.Combine(fixtures, name);

    protected async Task<string> SharedAsync(string kind) =>
        kind == "lun" ? await ConvertAsync("lun") : Path.Combine(await UnpackAsync("file"), "share");

    protected async Task<JsonElement> SpmAsync(string domain, params string[] words)
    {
        var environment = new Dictionary<string, string> { ["SPM_KEPT"] = files.PathOf("kept") };
        using var spm = CliSpm.Start(environment, [.. words, "--domain", domain, "--json"]);
        var (output, errors) = (spm.StandardOutput.ReadToEndAsync(), spm.StandardError.ReadToEndAsync());
        await spm.WaitForExitAsync();
        Assert.True(spm.ExitCode == 0, await errors);
        return JsonDocument.Parse(await output).RootElement;
    }

    /// <summary>What a file takes depends on the file system that it is unpacked on.</summary>
    async Task AssertListedAsync(string kind, string domain)
    {
        var then = System.Text.Json.Nodes.JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(fixtures, $"{kind}.volumes.json")))!;
        if (kind == "file")
        {
            Assert.All(then.AsArray(), volume => Assert.True(volume!.AsObject().Remove("allocatedBytes")));
        }
        // Both through one serializer, which chooses what to escape.
        var now = JsonSerializer.SerializeToElement(await SpmAsync(domain, "volume", "list"));
        ReleasedDomain.AssertKept(JsonSerializer.SerializeToElement(then), now);
        Assert.True((await SpmAsync(domain, "domain", "check")).GetProperty("ok").GetBoolean());
    }

    /// <returns>The one byte of which each of the first three MiB consists.</returns>
    protected async Task<string> ContentAsync(string domain, string volume)
    {
        await SpmAsync(domain, "volume", "export", volume, files.PathOf("out.raw"), "--format", "raw", "--force");
        await using var file = File.OpenRead(files.PathOf("out.raw"));
        var start = new byte[3 << 20];
        await file.ReadExactlyAsync(start);
        return string.Join(' ', start.Chunk(1 << 20).Select(mebibyte => Assert.Single(mebibyte.Distinct())));
    }

    async Task<string> ConvertAsync(string name)
    {
        var program = QemuTool.Need("qemu-img", "qemu-utils");
        await QemuTool.RunAsync(program, "convert", "-S", "4k", "-O", "raw", Path.Combine(fixtures, $"{name}.qcow2"), files.PathOf(name));
        return files.PathOf(name);
    }

    protected async Task<string> UnpackAsync(string name)
    {
        var folder = Directory.CreateDirectory(files.PathOf(name)).FullName;
        await QemuTool.RunAsync("tar", "-C", folder, "-xf", Path.Combine(fixtures, $"{name}.tar.xz"));
        return folder;
    }
}
