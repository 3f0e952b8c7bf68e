using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Cli;

/// <summary>Commands that a playbook repeats, on a LUN without a node.</summary>
[Trait("suite", "cli")]
public sealed class CliRepetitionTests : IDisposable
{
    readonly CliScratch files = new();
    readonly CliLun lun = CliLun.Of(12 * CliLun.Gib);

    string Config => files.PathOf("node.json");

    string[] Init => ["init", "--config", Config, "--address", "127.0.0.1", "--watchdog", "none", "--io-timeout", "1", "--yes"];

    [Fact]
    public async Task A_repeated_init_or_join_changes_nothing_and_names_an_option_that_differs()
    {
        await ChangesOnceAsync(Init);
        var settings = await File.ReadAllTextAsync(Config, TestContext.Current.CancellationToken);

        Assert.False(await ChangesAsync("join", "--config", Config, "--yes"));
        (await RunAsync([.. Init, "--name", "other"])).Refused("--name", "not other");
        (await RunAsync([.. Init, "--takeover", "proven"])).Refused("--takeover quick, not proven");
        (await RunAsync("init", "--config", Config, "--io-timeout", "2")).Refused("--io-timeout 1, not 2");
        (await RunAsync("join", "--config", Config, "--address", "127.0.0.1:7500")).Refused("--address 127.0.0.1:7400, not 127.0.0.1:7500");
        using var other = CliLun.Of(12 * CliLun.Gib);
        (await CliSpm.RunAsync([.. Init, "--domain", other.Path])).Refused($"--domain {lun.Path}, not {other.Path}");
        Assert.Equal(settings, await File.ReadAllTextAsync(Config, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Init_completes_its_own_interrupted_run_and_takes_no_other_domain()
    {
        Directory.CreateDirectory(Config);
        (await RunAsync(Init)).Failed("The domain has been created", "repeat the command");
        Directory.Delete(Config);
        (await RunAsync([.. Init.Select(word => word == Config ? files.PathOf("other.json") : word)])).Refused("not empty");

        await ChangesOnceAsync(Init);

        Assert.Equal([Config], Directory.GetFiles(Path.GetDirectoryName(Config)!));
    }

    [Fact]
    public async Task A_repeated_change_reports_that_it_has_changed_nothing()
    {
        await CreateDomainAsync();
        string[] commands =
        [
            $"volume create db --size 1G --uuid {Guid.NewGuid()}", "disk resize db 2G", "volume resize db 3G", "volume extend db 512M",
            "volume reduce db", "disk protect db", "disk unprotect db", "volume set db --legality illegal",
            "volume set db --legality legal",
            "domain set --overcommit 300%", "domain set --reserve 1G", "domain set --io-timeout 2", "domain guard on",
        ];
        foreach (var command in commands)
        {
            await ChangesOnceAsync(command.Split(' '));
        }
        Assert.True(await ChangesAsync("disk", "rename", "db", "shop"));
        Assert.False(await ChangesAsync("disk", "rename", "shop", "shop"));
        Assert.True(await ChangesAsync("disk", "resize", "shop", "+1G"));
        Assert.False(await ChangesAsync("domain", "gc", "--yes"));
    }

    [Fact]
    public async Task If_absent_creates_once_and_does_not_read_its_source_again()
    {
        await CreateDomainAsync();
        var image = files.PathOf("image");
        await File.WriteAllBytesAsync(image, new byte[CliLun.Mib], TestContext.Current.CancellationToken);
        string[][] commands =
        [
            ["template", "add", image, "--format", "raw", "--name", "cloud", "--if-absent"],
            ["disk", "import", image, "--format", "raw", "--name", "seed", "--if-absent"],
            ["disk", "create", "web", "--template", "cloud", "--if-absent"],
        ];
        foreach (var command in commands)
        {
            Assert.True(await ChangesAsync(command));
        }
        // An import that was not converted is no template, and a template is no disk.
        (await RunAsync("template", "add", image, "--format", "raw", "--name", "seed", "--if-absent")).Refused("a disk named 'seed'");
        (await RunAsync("disk", "create", "cloud", "1G", "--if-absent")).Refused("a template named 'cloud'");
        (await RunAsync("disk", "import", image, "--format", "raw", "--if-absent")).Misused("--name");

        File.Delete(image);

        foreach (var command in commands)
        {
            Assert.False(await ChangesAsync(command));
        }
        Assert.Equal(3, (await RunAsync("volume", "list", "--json")).Succeeded().Json.GetArrayLength());
    }

    public void Dispose()
    {
        files.Dispose();
        lun.Dispose();
    }

    Task CreateDomainAsync()
    {
        QemuTool.Need("qemu-img", "qemu-utils");
        return lun.CreateDomainAsync();
    }

    async Task ChangesOnceAsync(string[] words)
    {
        Assert.True(await ChangesAsync(words), string.Join(' ', words));
        Assert.False(await ChangesAsync(words), string.Join(' ', words));
    }

    async Task<bool> ChangesAsync(params string[] words) =>
        (await RunAsync([.. words, "--json"])).Succeeded().Json.GetProperty("changed").GetBoolean();

    Task<CliResult> RunAsync(params string[] words) => CliSpm.RunAsync([.. words, "--domain", lun.Path]);
}
