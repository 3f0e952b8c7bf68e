using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Workflows.Imports;

/// <summary>A writable disk of a libvirt guest that is a file or a device of its host.</summary>
/// <param name="Image">The disk's chain as a <c>json:</c> source for qemu-img, with the formats that the definition states.</param>
/// <param name="NeededBytes">The space that a thin copy needs.</param>
sealed partial record LocalDisk(string Target, string Path, string Image, long SizeBytes, long NeededBytes)
{
    /// <summary>Whether a layer is a volume of any storage domain: a permanent path, or what 'spm volume activate' prints.</summary>
    public static bool IsInPool(DomainLayer layer) => DiskPaths.EndsWithUuid(layer.Path)
        && (layer.Type == "network" || TwoUuids().IsMatch(LvmDeviceName.Unescape(layer.Path))
            || layer.Type != "volume" && layer.Path.Contains("disks/", StringComparison.Ordinal)
            && new FileInfo(layer.Path) is { Exists: false } or { LinkTarget: not null });

    /// <returns>Why the disk cannot be imported, or null if it can.</returns>
    public static string? WhyNotImportable(DomainDisk disk, string? guest = null) =>
        disk.ReadOnly ? "it is read-only"
        : disk.Layers.Any(IsInPool)
            ? $"it is an external snapshot on a disk of the pool; merge it with {Advice.MergeExternalSnapshot(guest, disk.Layers[0].Path)}"
        : (string?)disk.Element.Attribute("device") != "disk" ? "it is a floppy or a LUN that is passed through"
        : disk.Layers.Any(layer => layer.Type is not ("file" or "block" or "volume")) ? "it is not a local file or device"
        : disk.Element.Descendants().Select(child => child.Name.LocalName)
            .FirstOrDefault(name => name is "shareable" or "transient" or "encryption" or "slices" or "dataStore") is { } feature
            ? $"it has <{feature}>" : null;

    public static async Task<LocalDisk> ReadAsync(DomainDisk disk)
    {
        JsonObject? image = null;
        var path = "";
        foreach (var layer in disk.Layers.Reverse())
        {
            path = layer is { Type: "volume" } && layer.Path.Split('/', 2) is [var pool, var name]
                ? (await Virsh.CallAsync("vol-path", "--pool", pool, "--vol", name)).Trim() : layer.Path;
            var file = new JsonObject { ["driver"] = IsDevice(path) ? "host_device" : "file", ["filename"] = path };
            var above = new JsonObject { ["driver"] = layer.Format, ["file"] = file };
            // Set the backing file explicitly, to null at the end of the chain. The header may name a placeholder that an earlier release
            // left there.
            if (image is not null || layer.Format == "qcow2" && (disk.IsTerminated || await NamesPlaceholderAsync(path)))
            {
                above["backing"] = image;
            }
            image = above;
        }
        var source = $"json:{image!.ToJsonString()}";
        var top = await QueryAsync("info", "-f", disk.Layers[0].Format, path);
        return new LocalDisk(disk.Target, path, source,
            (long)top["virtual-size"]!, (long)(await QueryAsync("measure", "-Oqcow2", source))["required"]!);
    }

    public static bool IsDevice(string path) =>
        RealPath.Of(path) is { } real && real.StartsWith("/dev/", StringComparison.Ordinal) && new FileInfo(real).Length == 0;

    /// <summary>Copies the disk. qemu-img locks the source, so the guest cannot start meanwhile.</summary>
    /// <param name="uri">The URI of the target, a new and empty qcow2 image.</param>
    public async Task CopyAsync(string uri, Action<double> report, CancellationToken stop)
    {
        using var tool = ProcessRunner.Start(
            ["qemu-img", "convert", "-p", "-n", "--target-is-zero", "-t", "none", "-O", "qcow2", Image, uri], why => $"qemu-img: {why}");
        await using var killing = stop.Register(tool.Kill);
        var errors = new CapturedOutput(tool.StandardError);
        while (await tool.StandardOutput.ReadLineAsync(CancellationToken.None) is { } line)
        {
            if (double.TryParse(line.Trim(' ', '(').Split('/')[0], CultureInfo.InvariantCulture, out var percent))
            {
                report(percent / 100);
            }
        }
        await tool.WaitForExitAsync(CancellationToken.None);
        stop.ThrowIfCancellationRequested();
        if (tool.ExitCode != 0)
        {
            throw Refusal.Unavailable($"{Target} ({Path}) was not copied: {await errors.SummaryAsync(TimeProvider.System)}.");
        }
    }

    static async Task<bool> NamesPlaceholderAsync(string path) =>
        (string?)(await QueryAsync("info", "-fqcow2", path))["backing-filename"] == Placeholder.Name;

    static async Task<JsonNode> QueryAsync(string command, params string[] arguments) =>
        JsonNode.Parse(await HostTool.RunAsync("qemu-utils", "qemu-img", [command, "--force-share", "--output=json", .. arguments]))!;

    [GeneratedRegex("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}[/-][0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")]
    private static partial Regex TwoUuids();
}
