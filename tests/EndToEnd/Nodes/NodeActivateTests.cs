using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Nbd;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>A real QEMU that is started with exactly what <c>spm volume activate</c> prints.</summary>
[Trait("suite", "guests")]
public sealed partial class NodeActivateTests
{
    const long Mib = 1L << 20;

    /// A partitioning tool writes sector 0 first: of the disk, not of the image that the disk lies in.
    [Fact]
    public async Task What_is_printed_gives_a_guest_the_disk_pasted_or_in_a_script()
    {
        DemoTools.Need("qemu-system-x86_64", "qemu-img");
        await using var cluster = await NodeCluster.CreateAsync();
        var node = await cluster.StartAsync(1);
        await NodeCluster.LeaderAsync([node]);
        await SpmAsync("create", "--size", "1G", "--alias", "thin");
        await SpmAsync("create", "--size", "256M", "--format", "raw", "--alias", "thick");

        var pasted = await SpmAsync("activate", "thin");
        var sizes = await GuestAsync(pasted, "write -P 1 0 512");
        Assert.Equal([1024 * Mib], sizes);
        sizes = await GuestAsync($"$({CliSpm.Program} volume activate thick --url {node.Url})", "write -P 1 0 512");
        Assert.Equal([256 * Mib], sizes);
        await CheckAsync("thin");

        // Two disks on one template, which is opened once for each of them.
        await SpmAsync("template", "thin");
        await SpmAsync("create", "--parent", "thin", "--alias", "web");
        await SpmAsync("create", "--parent", "thin", "--alias", "data", "--size", "2G");
        sizes = await GuestAsync($"{await SpmAsync("activate", "web")} {await SpmAsync("activate", "data")}", "read -P 1 0 512", "write -P 2 0 512");
        Assert.Equal([1024 * Mib, 2048 * Mib], sizes);
        await CheckAsync("web");

        Assert.StartsWith("<disk type=\"network\"", await SpmAsync("activate", "web", "--print", "libvirt"), StringComparison.Ordinal);
        var path = await SpmAsync("activate", "web", "--print", "path");

        // The volume is not the disk: a guest that opens it as one destroys the image, and is told so before the next one starts.
        await NbdTool.RunAsync("qemu-io", "-f", "raw", "-c", "write -P 3 0 512", $"nbd+unix:///{Path.GetFileNameWithoutExtension(path)}?socket={path}");
        var refused = await cluster.SpmAsync("volume", "activate", "web", "--url", node.Url);
        Assert.Equal((1, ""), (refused.ExitCode, refused.Output));
        Assert.Contains("its qcow2 header has been overwritten", refused.Errors, StringComparison.Ordinal);
        var check = await cluster.SpmAsync("domain", "check", "--lun", cluster.Lun);
        Assert.Equal(1, check.ExitCode);
        Assert.Contains("its qcow2 header has been overwritten", check.Output + check.Errors, StringComparison.Ordinal);

        async Task<string> SpmAsync(string verb, params string[] rest)
        {
            var said = await cluster.SpmAsync(["volume", verb, .. rest, "--url", node.Url]);
            Assert.True(said.ExitCode == 0, said.Errors);
            return said.Output.Trim();
        }

        // The virtual sizes of all disks, after these commands of qemu-io on the last one.
        async Task<long[]> GuestAsync(string disks, params string[] commands)
        {
            var last = $"/machine/peripheral-anon/device[{Math.Max(Device().Count(disks), 1) - 1}]/virtio-backend";
            var qmp = commands.Append("flush").Select(command => $$$"""{"execute":"human-monitor-command","arguments":{"command-line":"qemu-io -d {{{last}}} \"{{{command}}}\""}}""");
            var script = $$"""
                qemu-system-x86_64 -S -nodefaults -display none -qmp stdio {{disks}} <<'END'
                {"execute":"qmp_capabilities"}
                {{string.Join('\n', qmp)}}
                {"execute":"query-block"}
                {"execute":"quit"}
                END
                """;
            var guest = await cluster.Children.RunAsync("bash", ["-c", script], TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
            Assert.True(guest.ExitCode == 0, guest.Errors);
            Assert.DoesNotContain("failed", guest.Output, StringComparison.OrdinalIgnoreCase);
            Assert.Equal(commands.Length, Done().Count(guest.Output));
            var replies = guest.Output.Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonNode.Parse(line)!["return"]).OfType<JsonArray>();
            return [.. replies.Single().Select(device => (long)device!["inserted"]!["image"]!["virtual-size"]!)];
        }

        async Task CheckAsync(string volume)
        {
            var active = await node.Client.ActivateAsync(volume, readOnly: false);
            await NbdTool.RunAsync("qemu-img", "check", $$$"""json:{"driver":"qcow2","backing":null,"file":{"driver":"nbd","server":{"type":"unix","path":"{{{active.Socket}}}"},"export":"{{{active.Volume}}}"}}""");
            await node.Client.DeactivateAsync(volume);
        }
    }

    [GeneratedRegex("-device ")]
    private static partial Regex Device();

    [GeneratedRegex("^(wrote|read) ", RegexOptions.Multiline)]
    private static partial Regex Done();
}
