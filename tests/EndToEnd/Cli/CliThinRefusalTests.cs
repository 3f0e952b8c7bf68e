using System.Diagnostics;
using OvirtSpm.EndToEnd.Lvm;

namespace OvirtSpm.EndToEnd.Cli;

/// <summary>Groups and devices of a host that get no domain of thin volumes: refused with the reason, and nothing is changed.</summary>
[Trait("suite", "cli")]
public sealed class CliThinRefusalTests : IDisposable
{
    readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("spm-thin-");
    readonly LvmTool first, second;

    public CliThinRefusalTests()
    {
        Assert.SkipWhen(LvmTool.Missing() is not null, $"lvm2 on loop devices: {LvmTool.Missing()}");
        var image = Path.Combine(folder.FullName, "first.img");
        using (var file = File.Create(image))
        {
            file.SetLength(1 << 30);
        }
        second = LvmTool.AttachNew(512 << 20);
        first = LvmTool.Attach(image, 512, second);
        // The program's own lvm2 sees what these tests made, and no other device of the machine.
        File.WriteAllText(Path.Combine(folder.FullName, "lvm.conf"), $$"""
            devices { use_devicesfile=0 hints="none" filter=["a|^{{first.Device}}$|","a|^{{second.Device}}$|","r|.*|"] }
            backup { backup=0 archive=0 }
            """);
    }

    [Fact]
    public async Task The_leases_of_a_shared_domain_keep_a_device_from_counting_as_empty()
    {
        using (var device = File.OpenHandle(second.Device, FileMode.Open, FileAccess.Write))
        {
            RandomAccess.Write(device, [0x10, 0x20, 0x21, 0x12], 257 << 20);
        }
        (await RunAsync($"domain create --kind thin --domain vg:new --device {second.Device}")).Refused("leases");
        (await RunAsync($"domain create --kind btrfs --domain {folder}/new --device {second.Device}")).Refused("leases");
    }

    [Fact]
    public async Task A_group_that_this_host_may_not_change_is_not_adopted()
    {
        first.MustRun("vgcreate", "data", first.Device);
        (await RunAsync("domain adopt --domain vg:data --yes")).Misused("--pool-size");
        (await RunAsync("domain adopt --domain vg:data --pool-size 0 --yes")).Misused("is zero");
        (await RunAsync("domain adopt --domain vg:data --pool-size 5G --yes")).Refused("1020 MiB free", "5 GiB");
        (await RunAsync("domain adopt --domain vg:none --pool-size 500M --yes")).Refused("\"none\" not found");
        (await RunAsync("domain adopt --domain vg:-x --pool-size 500M --yes")).Misused("hyphen");
        (await RunAsync("volume list --domain vg:data")).Refused("has no domain", "spm domain adopt");
        Assert.Equal("1", Seqno());

        first.MustRun("vgchange", "--addtag", "RHAT_storage_domain", "data");
        await RefusedAsync("shared storage domain");
        first.MustRun("vgchange", "--deltag", "RHAT_storage_domain", "data");
        first.MustRun("vgexport", "data");
        await RefusedAsync("is exported", "vgimport data");
        first.MustRun("vgimport", "data");
        first.MustRun("vgextend", "data", second.Device);
        second.Dispose();
        await RefusedAsync("is partial", "one of its devices is missing");
    }

    [Fact]
    public async Task A_device_that_has_something_does_not_become_a_group()
    {
        first.MustRun("vgcreate", "data", first.Device);
        (await CreateAsync(first.Device, "--wipe")).Refused("belongs to volume group data");
        (await CreateAsync(first.Image)).Misused("not a block device");
        (await CreateAsync("/dev/no-such-disk")).Misused("not a block device");
        (await RunAsync($"domain create --kind thin --domain vg:data --device {second.Device}")).Refused("already exists",
            "spm domain adopt");
        (await RunAsync("domain create --kind thin --domain vg:fast")).Misused("--device");
        await CliTool.RunAsync("mkswap", second.Device);
        (await CreateAsync(second.Device)).Refused("swap", "--wipe");
        Assert.Contains("swap", await CliTool.RunAsync("wipefs", second.Device));
        Assert.Equal("1", Seqno());
    }

    public void Dispose()
    {
        first?.Dispose();
        second?.Dispose();
        folder.Delete(recursive: true);
    }

    async Task RefusedAsync(params string[] said)
    {
        var before = Seqno();
        (await RunAsync("domain adopt --domain vg:data --pool-size 500M --yes")).Refused(said);
        Assert.Equal(before, Seqno());
    }

    /// <summary>Of the group's metadata: it counts every change.</summary>
    string Seqno() => first.Report("vgs", "vg", "-o", "vg_seqno", "data")[0].GetProperty("vg_seqno").GetString()!;

    Task<CliResult> CreateAsync(string device, string more = "") => RunAsync($"domain create --kind thin --domain vg:fast --device {device} {more}");

    async Task<CliResult> RunAsync(string arguments)
    {
        var watch = Stopwatch.StartNew();
        using var process = CliSpm.Start(new Dictionary<string, string> { ["LVM_SYSTEM_DIR"] = folder.FullName }, arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        var error = process.StandardError.ReadToEndAsync();
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return new CliResult("spm " + arguments, process.ExitCode, output, await error, watch.Elapsed);
    }
}
