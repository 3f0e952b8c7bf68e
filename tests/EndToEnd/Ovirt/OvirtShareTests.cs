using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Qemu;
using OvirtSpm.EndToEnd.Sanlock;
using OvirtSpm.Files.Tests;

namespace OvirtSpm.EndToEnd.Ovirt;

/// <summary>A domain on files, made by the tools that oVirt uses: sanlock for the leases, qemu-img for the disks.</summary>
[Trait("suite", "formats")]
public sealed class OvirtShareTests
{
    const string Child = "22222222-aaaa-4bbb-8ccc-000000000002";

    [Fact]
    public async Task Sanlock_and_qemu_img_read_what_was_adopted_worked_on_and_given_back()
    {
        SanlockTool.SkipWhenMissing();
        var qemu = QemuTool.Need("qemu-img", "qemu-utils");
        using var share = await OvirtShare.CreateAsync("NFS");
        var (made, lease) = (share.Snapshot(), $"{OvirtShare.Uuid}:SDM:{share.At("dom_md/leases")}:1048576");
        foreach (var file in (string[])["ids", "leases"])
        {
            File.WriteAllText(share.At($"dom_md/{file}"), "");
        }
        Assert.Equal((0, "init done 0"), Trimmed(await SanlockTool.DirectAsync("init", "-s", $"{OvirtShare.Uuid}:0:{share.At("dom_md/ids")}:0", "-o", "1")));
        Assert.Equal((0, "init done 0"), Trimmed(await SanlockTool.DirectAsync("init", "-r", lease)));
        // So the tests that have no sanlock begin with the same.
        Assert.Equal(made, share.Snapshot());
        var folder = share.At($"images/{OvirtShare.Image}");
        await QemuTool.RunAsync(qemu, "create", "-q", "-f", "qcow2", "-F", "raw", "-b", OvirtShare.Volume, $"{folder}/{Child}");
        var text = File.ReadAllText($"{folder}/{OvirtShare.Volume}.meta");
        File.WriteAllText($"{folder}/{Child}.meta", text.Replace("FORMAT=RAW", "FORMAT=COW", StringComparison.Ordinal).Replace("00000000-0000-0000-0000-000000000000", OvirtShare.Volume, StringComparison.Ordinal));
        File.WriteAllText($"{folder}/{OvirtShare.Volume}.meta", text.Replace("VOLTYPE=LEAF", "VOLTYPE=INTERNAL", StringComparison.Ordinal));

        (await CliSpm.RunAsync("domain", "adopt", "--domain", share.Path, "--io-timeout", "1", "--yes")).Succeeded();
        var top = (await CliSpm.RunAsync("volume", "create", "--domain", share.Path, "--parent", Child, "--json")).Succeeded().Json.GetProperty("volume").GetString()!;
        // One for the adoption, one for the volume: sanlock counts with us.
        Assert.Equal("2", SanlockTool.Field((await SanlockTool.DirectAsync("read_leader", "-r", lease)).Text, "lver"));
        var chain = await QemuTool.RunAsync(qemu, "info", "--backing-chain", $"{folder}/{top}");
        Assert.Equal([top, Child, OvirtShare.Volume], chain.Split('\n').Where(line => line.StartsWith("image: ", StringComparison.Ordinal)).Select(line => Path.GetFileName(line[7..])));
        (await CliSpm.RunAsync("domain", "release", "--domain", share.Path, "--yes")).Succeeded();

        var (code, leader) = await SanlockTool.DirectAsync("read_leader", "-r", lease);
        Assert.Equal((0, "0"), (code, SanlockTool.Field(leader, "timestamp")));
        Assert.Equal(["ids", "inbox", "leases", "metadata", "outbox", "xleases"], Directory.EnumerateFileSystemEntries(share.At("dom_md")).Select(Path.GetFileName).Order());
        await QemuTool.RunAsync(qemu, "check", "-q", $"{folder}/{top}");
    }

    static (int, string) Trimmed((int Code, string Text) result) => (result.Code, result.Text.Trim());
}
