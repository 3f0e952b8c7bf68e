using System.Text.Json;
using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Cli;

/// Commands on a domain in a directory, without a node.
[Trait("suite", "formats")]
public sealed class CliDirectoryTests : IDisposable
{
    const string Disk = "db01aaaa-1111-4111-8111-111111111111";
    readonly CliScratch files = new();

    string Share => files.PathOf("share");

    [Fact]
    public async Task A_snapshot_has_the_size_that_QEMU_gave_the_disk_and_is_read_only_until_it_is_merged()
    {
        var file = await CreateAsync();
        await QemuTool.RunAsync(QemuTool.Need("qemu-io", "qemu-utils"), "-c", "truncate 16M", "-c", "write -P 77 12M 64k", file);

        var top = (await SpmAsync("snapshot", "create", "db", "--name", "s")).GetProperty("disk");

        Assert.Equal(16 << 20, top.GetProperty("virtualSizeBytes").GetInt64());
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.GroupRead, File.GetUnixFileMode(file));
        await SpmAsync("volume", "export", "db", files.PathOf("out"), "--format", "raw");
        Assert.Equal(77, (await File.ReadAllBytesAsync(files.PathOf("out"), TestContext.Current.CancellationToken))[12 << 20]);
        await SpmAsync("volume", "rename", "db", "shop");
        await SpmAsync("snapshot", "delete", "shop", "shop@s");
        Assert.True(File.GetUnixFileMode(file).HasFlag(UnixFileMode.UserWrite | UnixFileMode.GroupWrite));
    }

    [Fact(Explicit = true)]
    public async Task A_reduction_of_an_image_with_wrong_reference_counts_advises_a_copy_that_works()
    {
        var file = await CreateAsync();
        var io = QemuTool.Need("qemu-io", "qemu-utils");
        await QemuTool.RunAsync(io, "-f", "qcow2", "-c", "write -P 77 0 64k", file);
        // The refcount block is the third cluster, and the data is in the sixth.
        await QemuTool.RunAsync(io, "-f", "raw", "-c", $"write -P 0 {2 * 65536 + 5 * sizeof(ushort)} 2", file);

        (await RunAsync("volume", "reduce", "db")).Refused($"'spm volume create NAME --from {Disk}'");

        await SpmAsync("volume", "create", "copy", "--from", Disk);
        await SpmAsync("volume", "reduce", "copy");
        await SpmAsync("volume", "export", "copy", files.PathOf("out"), "--format", "raw");
        Assert.Equal(77, (await File.ReadAllBytesAsync(files.PathOf("out"), TestContext.Current.CancellationToken))[0]);
    }

    [Fact]
    public async Task Only_an_overlay_on_a_disk_gets_a_note_and_a_template_advises_a_command_that_works()
    {
        await CreateAsync();
        await SpmAsync("disk", "create", "golden", "8M");
        await SpmAsync("volume", "template", "golden");

        Assert.Contains("'spm disk snapshot'", (await RunAsync("volume", "create", "today", "--parent", "db")).Error);
        Assert.Empty((await RunAsync("volume", "create", "web1", "--parent", "golden")).Error);
        (await RunAsync("disk", "snapshot", "golden", "first")).Refused("'spm disk create NAME --template ");
        await SpmAsync("disk", "create", "web2", "--template", "golden");
    }

    [Fact(Explicit = true)]
    public async Task A_resize_of_an_old_image_with_internal_snapshots_advises_a_copy_that_works()
    {
        var file = await CreateAsync();
        await QemuTool.RunAsync("qemu-img", "amend", "-o", "compat=0.10", file);
        await QemuTool.RunAsync("qemu-img", "snapshot", "-c", "internal", file);

        (await RunAsync("disk", "resize", "db", "16M")).Refused("'spm volume create NAME --from DISK'");

        await SpmAsync("volume", "create", "copy", "--from", "db");
        Assert.Equal(16 << 20, (await SpmAsync("disk", "resize", "copy", "16M")).GetProperty("virtualSizeBytes").GetInt64());
    }

    [Fact]
    public async Task A_short_prefix_deletes_nothing_and_an_option_is_no_name()
    {
        await CreateAsync();
        (await RunAsync("volume", "rename", "db", "-f")).Misused("has no option '-f'");
        (await RunAsync("snapshot", "create", "db", "--nmae")).Misused("has no option '--nmae'", "Did you mean '--name'?");
        (await RunAsync("volume", "delete", "db01")).Misused("no volume has the alias 'db01'", Disk);
        (await RunAsync("volume", "create", "--parent", "db01")).Misused("no volume has the alias 'db01'", Disk);
        Assert.Equal(Disk, (await SpmAsync("volume", "delete", Disk[..8])).GetProperty("volume").GetString());
    }

    [Fact]
    public async Task An_export_is_private_in_each_format_and_also_when_it_replaces_a_file()
    {
        await CreateAsync();
        await File.WriteAllTextAsync(files.PathOf("out.raw"), "older", TestContext.Current.CancellationToken);
        foreach (var format in new[] { "raw", "qcow2", "vmdk", "vhd" })
        {
            await SpmAsync("disk", "export", "db", files.PathOf($"out.{format}"), "--format", format, "--force");

            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(files.PathOf($"out.{format}")));
        }
    }

    [Fact]
    public async Task A_template_is_refused_under_a_name_in_use_unless_the_command_repeats_its_uuid()
    {
        await CreateAsync();
        await File.WriteAllBytesAsync(files.PathOf("cloud"), new byte[1 << 20], TestContext.Current.CancellationToken);
        string[] add = ["template", "add", files.PathOf("cloud"), "--format", "raw", "--alias", "cloud"];
        var uuid = $"{Guid.NewGuid()}";
        await SpmAsync([.. add, "--uuid", uuid]);

        (await RunAsync(add)).Refused("a template named 'cloud' already exists", "--if-absent");

        await SpmAsync([.. add, "--uuid", uuid]);
        await SpmAsync("disk", "create", "web", "--template", "cloud");
    }

    [Fact]
    public async Task A_domain_is_created_on_sectors_of_4096_bytes_and_a_volume_is_deleted_when_it_is_full()
    {
        CliLun.SkipWithoutLoop();
        using var disk = CliLun.LoopOf(96 * CliLun.Mib, sectorSize: 4096);
        await QemuTool.RunAsync(QemuTool.Need("mkfs.ext4", "e2fsprogs"), "-q", disk.Path);
        await QemuTool.RunAsync("mount", disk.Path, Directory.CreateDirectory(Share).FullName);
        try
        {
            await CreateAsync();
            await QemuTool.RunAsync(
                "sh", "-c", """for b in 1M 4k; do dd if=/dev/zero of="$0/$b" bs=$b; sync -f "$0"; done; ! mkdir "$0/x" """, Share);

            await SpmAsync("volume", "delete", "db");

            Assert.Empty((await SpmAsync("volume", "list")).EnumerateArray());
        }
        finally
        {
            await QemuTool.RunAsync("umount", Share);
        }
    }

    public void Dispose() => files.Dispose();

    /// <returns>The file of the volume 'db'.</returns>
    async Task<string> CreateAsync()
    {
        QemuTool.Need("qemu-img", "qemu-utils");
        Directory.CreateDirectory(Share);
        await SpmAsync("domain", "create", "--kind", "file", "--one-host", "--io-timeout", "1");
        await SpmAsync("volume", "create", "db", "--size", "8M", "--uuid", Disk);
        return Directory.GetFiles(Share, Disk, SearchOption.AllDirectories).Single();
    }

    Task<CliResult> RunAsync(params string[] words) => CliSpm.RunAsync([.. words, "--domain", Share]);

    async Task<JsonElement> SpmAsync(params string[] words) => (await RunAsync([.. words, "--json"])).Succeeded().Json;
}
