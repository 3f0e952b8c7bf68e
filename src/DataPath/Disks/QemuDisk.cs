using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace OvirtSpm.DataPath.Disks;

/// <summary>A disk as options of QEMU: every volume of its chain, each with the driver of its image.</summary>
/// <remarks>
/// Written as <c>key=value</c>, because JSON needs quotes: a shell removes them from a line that is pasted, and leaves them in what
/// <c>$(…)</c> puts there. The one thing that this form cannot say is that an image has no other one below it. <c>VolumeHeader</c> has seen
/// that the base names none.
/// </remarks>
static partial class QemuDisk
{
    /// <summary>How long a guest waits for a node that is restarted, before it is paused.</summary>
    /// <remarks>
    /// Linux gives a command of a SATA or IDE disk up after 30 s and resets the port. QEMU waits for the command then, in its main loop: all of the
    /// guest stands still, and QMP with it, for as long as the reconnect delay lasts.
    /// </remarks>
    public const int ReconnectSeconds = 25;

    /// <summary>The node that a guest's device uses.</summary>
    public static string NodeOf(IReadOnlyList<DiskLayer> disk) => ActiveVolume.NodeName("disk", disk[0].Volume);

    /// <param name="disk">Leaf first.</param>
    /// <returns>What <c>-blockdev</c> takes, once for each volume, the base first.</returns>
    public static IReadOnlyList<string> BlockDevices(IReadOnlyList<DiskLayer> disk) =>
        [.. disk.Select((layer, depth) => string.Join(',', Options(disk, layer, depth).Select(pair => $"{pair.Key}={pair.Value.Replace(",", ",,", StringComparison.Ordinal)}"))).Reverse()];

    /// <summary>For a shell: all options, and a device that pauses the guest when it has no space.</summary>
    public static string Arguments(IReadOnlyList<DiskLayer> disk) =>
        string.Join(' ', BlockDevices(disk).Select(option => $"-blockdev {Word(option)}").Append($"-device virtio-blk-pci,werror=stop,rerror=stop,drive={NodeOf(disk)}"));

    /// <summary>What <c>blockdev-add</c> takes for one volume that is written.</summary>
    /// <param name="backing">The node below it; null for none, whatever its header says.</param>
    public static JsonObject Node(DiskLayer layer, string name, string? backing)
    {
        var file = !layer.IsSocket
            ? new JsonObject { ["driver"] = layer.IsFile ? "file" : "host_device", ["filename"] = layer.Path, ["cache"] = new JsonObject { ["direct"] = true } }
            : new JsonObject
            {
                ["driver"] = "nbd", ["server"] = new JsonObject { ["type"] = "unix", ["path"] = layer.Path }, ["export"] = $"{layer.Volume}", ["reconnect-delay"] = ReconnectSeconds,
            };
        var node = new JsonObject { ["driver"] = layer.IsRaw ? "raw" : "qcow2", ["node-name"] = name, ["file"] = file };
        node["discard"] = "unmap";
        if (layer.IsFile)
        {
            file["locking"] = "on";
        }
        if (!layer.IsRaw)
        {
            node["backing"] = backing;
        }
        return node;
    }

    static IEnumerable<KeyValuePair<string, string>> Options(IReadOnlyList<DiskLayer> disk, DiskLayer layer, int depth)
    {
        yield return new("driver", layer.IsRaw ? "raw" : "qcow2");
        yield return new("node-name", NodeAt(disk, depth));
        if (layer.ReadOnly)
        {
            yield return new("read-only", "on");
        }
        if (!disk[0].ReadOnly)
        {
            // For every layer: a lower volume becomes the top by a merge.
            yield return new("discard", "unmap");
            yield return new("file.discard", "unmap");
        }
        yield return new("file.driver", layer.IsFile ? "file" : layer.IsDevice ? "host_device" : "nbd");
        if (depth == 0)
        {
            yield return new("file.node-name", ActiveVolume.NodeName("spm", layer.Volume));
        }
        if (!layer.IsSocket)
        {
            yield return new("file.filename", layer.Path);
            yield return new("file.cache.direct", "on");
            if (layer.IsFile)
            {
                // F2
                yield return new("file.locking", "on");
            }
        }
        else
        {
            yield return new("file.server.type", "unix");
            yield return new("file.server.path", layer.Path);
            yield return new("file.export", $"{layer.Volume}");
            yield return new("file.reconnect-delay", $"{ReconnectSeconds}");
        }
        if (depth + 1 < disk.Count)
        {
            yield return new("backing", NodeAt(disk, depth + 1));
        }
    }

    /// <summary>Two disks of a guest may have the same template: what is below a disk is named after the disk. 31 characters at most.</summary>
    static string NodeAt(IReadOnlyList<DiskLayer> disk, int depth) => depth == 0 ? NodeOf(disk) : $"{NodeOf(disk)}.{depth}";

    /// <summary>As it is, unless a shell would read something else: a path may have a space in it.</summary>
    public static string Word(string text) =>
        PlainWord().IsMatch(text) ? text : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    [GeneratedRegex(@"\A[A-Za-z0-9_@%+=:,./-]+\z")]
    private static partial Regex PlainWord();
}
