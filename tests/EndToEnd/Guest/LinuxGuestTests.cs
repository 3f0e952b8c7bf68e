using System.Text.RegularExpressions;
using System.Xml.Linq;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Lab.Boot;

namespace OvirtSpm.EndToEnd.Guest;

/// <summary>A guest with a kernel of its own, started by a shell with exactly what <c>spm volume activate</c> prints.</summary>
[Trait("suite", "guests")]
public sealed partial class LinuxGuestTests
{
    [Fact(Explicit = true)]
    public async Task It_partitions_its_disk_fills_it_through_ten_extends_boots_again_and_finds_everything()
    {
        DemoTools.Need("qemu-system-x86_64", "qemu-img");
        Assert.SkipWhen(LabKernel.Directory is null, "no kernel for a guest (Debian packages linux-image-amd64 and busybox-static, which ./spm unpacks; SPM_LAB names where they are)");
        await using var cluster = await NodeCluster.CreateAsync(extent: "4M");
        var node = await cluster.StartAsync(1);
        await NodeCluster.LeaderAsync([node]);
        await SpmAsync("create", "--size", "256M", "--alias", "disk");
        var printed = await SpmAsync("activate", "disk");
        AssertSame(printed, XElement.Parse(await SpmAsync("activate", "disk", "--print", "libvirt")));

        var (initramfs, said) = (cluster.Run.At("initramfs"), cluster.Run.At("said"));
        LabKernel.WriteGuest(initramfs, "linux.sh", "virtio_blk", "crc32c_generic", "ext4");
        var machine = $"qemu-system-x86_64 -m 256 -nodefaults -display none -serial file:{said} -kernel {LabKernel.Image} -initrd {initramfs} -append 'console=ttyS0 quiet panic=-1'";
        var ended = await cluster.Children.RunAsync("bash", ["-c", $"{machine} {printed}"], TimeSpan.FromMinutes(5), TestContext.Current.CancellationToken);

        var lines = Line().Matches(await File.ReadAllTextAsync(said)).Select(line => line.Value).ToList();
        Assert.True(ended.ExitCode == 0, ended.Errors);
        Assert.Equal("guest: new disk of 524288 sectors", lines[0]);
        Assert.DoesNotContain(lines, line => line.Contains("failed", StringComparison.Ordinal));
        var files = Number().Match(lines.Single(line => line.StartsWith("guest: full after", StringComparison.Ordinal))).Value;
        Assert.Equal($"guest: found {files} files", lines[^1]);
        Assert.InRange(int.Parse(files), 25, 32);

        var extends = int.Parse(Extends().Match(await node.MetricsAsync()).Groups[1].Value);
        Assert.True(extends >= 10, $"{extends} extends");
        var active = await node.Client.ActivateAsync("disk", readOnly: false);
        await NbdTool.RunAsync("qemu-img", "check", $$$"""json:{"driver":"qcow2","backing":null,"file":{"driver":"nbd","server":{"type":"unix","path":"{{{active.Socket}}}"},"export":"{{{active.Volume}}}"}}""");

        async Task<string> SpmAsync(string verb, params string[] rest)
        {
            var answer = await cluster.SpmAsync(["volume", verb, .. rest, "--url", node.Url]);
            Assert.True(answer.ExitCode == 0, answer.Errors);
            return answer.Output.Trim();
        }
    }

    /// <summary>Both open the same thing in the same way.</summary>
    static void AssertSame(string qemu, XElement libvirt)
    {
        var options = Option().Matches(qemu).ToDictionary(option => option.Groups[1].Value, option => option.Groups[2].Value);
        string? Of(string path, string attribute) => (string?)path.Split('/').Aggregate(libvirt, (at, name) => at?.Element(name)!)?.Attribute(attribute);

        Assert.Equal(("disk", "network", "disk"), (libvirt.Name.LocalName, (string?)libvirt.Attribute("type"), (string?)libvirt.Attribute("device")));
        Assert.Equal(options["driver"], Of("driver", "type"));
        Assert.Equal((options["werror"], options["rerror"]), (Of("driver", "error_policy"), Of("driver", "rerror_policy")));
        Assert.Equal(options["file.driver"], Of("source", "protocol"));
        Assert.Equal(options["file.export"], Of("source", "name"));
        Assert.Equal((options["file.server.type"], options["file.server.path"]), (Of("source/host", "transport"), Of("source/host", "socket")));
        Assert.Equal(options["file.reconnect-delay"], Of("source/reconnect", "delay"));
        Assert.Contains("virtio-blk-pci,", qemu, StringComparison.Ordinal);
        Assert.Equal("virtio", Of("target", "bus"));
        Assert.Empty(libvirt.Element("backingStore")!.Elements());
        Assert.DoesNotContain("backing", options.Keys);
    }

    [GeneratedRegex("^guest: .*?(?=\r?$)", RegexOptions.Multiline)]
    private static partial Regex Line();

    [GeneratedRegex("[0-9]+")]
    private static partial Regex Number();

    [GeneratedRegex("""^spm_extends_total\{outcome="done"\} ([0-9]+)""", RegexOptions.Multiline)]
    private static partial Regex Extends();

    [GeneratedRegex("(?<=[ ,])([a-z.-]+)=([^ ,]+)")]
    private static partial Regex Option();
}
