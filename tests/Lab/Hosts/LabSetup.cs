using System.Text.Json;

namespace OvirtSpm.Lab.Hosts;

/// <summary>Sets a virtual host up with <c>spm init</c>, and starts a node on the devices that it has chosen.</summary>
internal static class LabSetup
{
    const string Settings = "/run/init.json";

    /// <returns>The node, which is SPM, and its watchdog.</returns>
    public static async Task<(LabNode Node, string Watchdog)> InitAsync(LabHost host, string options)
    {
        // No udev runs here, and the filter for lvm2 needs its links.
        await host.DoAsync("""
            mkdir -p /dev/disk/by-id
            ln -s /dev/sda /dev/disk/by-id/wwn-0x5000000000000001
            [ ! -b /dev/nvme0n1 ] || ln -s /dev/nvme0n1 /dev/disk/by-id/nvme-$(cat /sys/block/nvme0n1/wwid)
            """);
        await host.DoAsync($"{LabNode.Program} init --name {host.Name} --address {host.Address} --config {Settings} --yes {options}");
        var reading = new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip };
        using var settings = JsonDocument.Parse(await host.DoAsync($"cat {Settings}"), reading);
        var watchdog = settings.RootElement.GetProperty("watchdog").GetString()!;
        var node = new LabNode(host, settings.RootElement.GetProperty("lun").GetString()!);
        await node.StartAsync($"--watchdog {watchdog} --activation auto --messages http");
        await LabWait.UntilAsync(
            LabWait.Patience, () => $"the node leads: {node.Log}", async () => await node.StatusAsync() is { Role: "leading" });
        return (node, watchdog);
    }

    public static async Task<string> DoctorAsync(LabNode node) =>
        (await node.Host.RunAsync($"{LabNode.Program} doctor --config {Settings} --url {node.Url}")).Output;
}
