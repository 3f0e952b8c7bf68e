using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace OvirtSpm.DataPath.Disks;

/// <summary>Generates the QEMU options for a disk, naming every volume of its chain and its format explicitly.</summary>
/// <remarks>
/// The options use <c>key=value</c> syntax, because JSON needs quotes, which a shell strips from a pasted line but not from the output of
/// <c>$(…)</c>. That syntax cannot express "no backing file", so <c>VolumeHeader</c> verifies that the base image names none.
/// </remarks>
static partial class QemuDisk
{
    /// <summary>How long QEMU waits for a restarting node before it pauses the guest.</summary>
    /// <remarks>
    /// The delay must be below 30 s, after which Linux times out a SATA or IDE command and resets the port. QEMU then waits for that
    /// command in its main loop, which freezes the guest and QMP for the rest of the reconnect delay. QEMU doubles its pause
    /// between attempts, so the last one within the delay comes after 15 s.
    /// </remarks>
    public const int ReconnectSeconds = 25;

    /// <summary>The node that a guest's device uses.</summary>
    public static string NodeOf(IReadOnlyList<DiskLayer> disk) => ActiveVolume.NodeName("disk", disk[0].Volume);

    /// <param name="disk">The disk's layers, top first.</param>
    /// <returns>One <c>-blockdev</c> value per volume, base first.</returns>
    public static IReadOnlyList<string> BlockDevices(IReadOnlyList<DiskLayer> disk) =>
        [.. disk.Select((layer, depth) => string.Join(',', Options(disk, layer, depth).Select(pair => $"{pair.Key}={pair.Value.Replace(",", ",,", StringComparison.Ordinal)}"))).Reverse()];

    /// <summary>The shell-quoted QEMU arguments: all block nodes, and a device that pauses the guest on ENOSPC and I/O errors.</summary>
    public static string Arguments(IReadOnlyList<DiskLayer> disk) =>
        string.Join(' ', BlockDevices(disk).Select(option => $"-blockdev {Word(option)}").Append($"-device virtio-blk-pci,werror=stop,rerror=stop,drive={NodeOf(disk)}"));

    /// <summary>The <c>blockdev-add</c> arguments for one writable volume.</summary>
    /// <param name="backing">The backing node; null for none, even if the image header names a backing file.</param>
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
        if (layer.UsesNativeAio)
        {
            file["aio"] = "native";
        }
        if (layer.L2CacheBytes is { } cache)
        {
            node["l2-cache-size"] = cache;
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
            // Set on every layer, because a merge can make a lower volume the top.
            yield return new("discard", "unmap");
            yield return new("file.discard", "unmap");
        }
        if (layer.L2CacheBytes is { } cache)
        {
            yield return new("l2-cache-size", $"{cache}");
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
            if (layer.UsesNativeAio)
            {
                yield return new("file.aio", "native");
            }
            if (layer.IsFile)
            {
                // F2: every writer locks the volume file.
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

    /// <summary>
    /// Lower nodes are named after their disk, because two disks of a guest may share a template. QEMU allows 31 characters.
    /// </summary>
    static string NodeAt(IReadOnlyList<DiskLayer> disk, int depth) => depth == 0 ? NodeOf(disk) : $"{NodeOf(disk)}.{depth}";

    /// <summary>Quotes the text for a shell if necessary, for example a path with a space.</summary>
    static string Word(string text) =>
        PlainWord().IsMatch(text) ? text : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    [GeneratedRegex(@"\A[A-Za-z0-9_@%+=:,./-]+\z")]
    private static partial Regex PlainWord();
}
