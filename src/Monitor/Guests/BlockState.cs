using System.Text.Json;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Guests;

/// <summary>One guest device with a disk in it, as <c>query-block</c> prints it.</summary>
/// <param name="NodeName">The node the device uses: the format node, not the one that carries the threshold.</param>
/// <param name="IoStatus">ok, nospace or failed; empty for devices that do not keep one.</param>
/// <param name="FileName">The file that the node has open, as in <see cref="NodeDescription.FileName"/>.</param>
public sealed record DeviceStatus(string Name, string NodeName, string IoStatus, string FileName = "", bool ReadOnly = false)
{
    /// <summary>The size that the guest sees.</summary>
    public long VirtualBytes { get; init; }
}

/// <summary>The state of a guest's block layer, as read by one poll.</summary>
/// <param name="RunStatus">running, io-error, paused…</param>
/// <param name="Nodes">The block nodes, by name.</param>
/// <param name="HighestBytes">Node name → end of the highest write since the node was opened, failed ones included.</param>
/// <param name="Below">Node name → name of the node under it. QEMU 7.2 calls this link "parent".</param>
public sealed record BlockState(
    string RunStatus, IReadOnlyDictionary<string, NodeDescription> Nodes, IReadOnlyDictionary<string, long> HighestBytes,
    IReadOnlyDictionary<string, string> Below, IReadOnlyList<DeviceStatus> Devices)
{
    /// <summary>Maps each device's node name to the file names of its backing images.</summary>
    public ILookup<string, string> Backing { get; init; } = BackingOf(default);

    /// <summary>The number of internal qcow2 snapshots, summed over all nodes. Used only to detect a change.</summary>
    public int InternalSnapshots { get; init; }

    /// <summary>The sockets, devices and files that the guest has open.</summary>
    public IReadOnlyList<string> Files { get; } = [.. Nodes.Values.Select(node => node.OpenPath).OfType<string>()];

    /// <summary>Polls QEMU. None of the commands drains a node, so QEMU replies even while a write is held (R16).</summary>
    /// <param name="last">The result of the previous poll; null for the first.</param>
    /// <exception cref="QmpCommandException">QEMU rejected one of the commands.</exception>
    /// <exception cref="QmpSessionException">The session has ended, or a command timed out.</exception>
    public static async ValueTask<BlockState> QueryAsync(QmpSession session, BlockState? last, CancellationToken stop)
    {
        Task<JsonElement>[] replies =
        [
            session.ExecuteAsync("query-jobs", null, stop).AsTask(),
            session.ExecuteAsync("query-blockstats", static json => json.WriteBoolean("query-nodes", true), stop).AsTask(),
            session.ExecuteAsync("query-block", null, stop).AsTask(),
            session.ExecuteAsync("query-status", null, stop).AsTask(),
        ];
        var values = await Task.WhenAll(replies);
        // query-named-block-nodes crashes QEMU 7.2 while a finished stream job is not yet dismissed, because the job's filter node has lost
        // its child. A job can finish at any moment, so skip the query while any stream job is listed.
        if (values[0].Items().Any(job => job.Text("type") == "stream"))
            return Read(default, values[1], values[2], values[3]).WithNodesOf(last);
        var nodes = await session.ExecuteAsync("query-named-block-nodes", static json => json.WriteBoolean("flat", true), stop);
        return Read(nodes, values[1], values[2], values[3]);
    }

    /// <summary>Parses the four replies, ignoring members that are missing or have an unexpected type.</summary>
    public static BlockState Read(JsonElement nodes, JsonElement stats, JsonElement devices, JsonElement status)
    {
        Dictionary<string, NodeDescription> byName = [];
        foreach (var node in nodes.Items())
            if (node.Text("node-name") is { Length: > 0 } name)
                byName[name] = new(name, node.Text("drv") ?? "", node.Text("file") ?? "", node.Flag("ro"), node.Number("write_threshold") ?? 0);

        Dictionary<string, long> highest = [];
        Dictionary<string, string> below = [];
        foreach (var node in stats.Items())
        {
            if (node.Text("node-name") is not { Length: > 0 } name)
                continue;
            if (node.Member("stats")?.Number("wr_highest_offset") is { } end and >= 0)
                highest[name] = end;
            if (node.Member("parent")?.Text("node-name") is { Length: > 0 } under)
                below[name] = under;
        }
        return new(status.Text("status") ?? "unknown", byName, highest, below, ReadDevices(devices))
        {
            Backing = BackingOf(devices),
            InternalSnapshots = nodes.Items().Sum(node => node.Member("image")?.Member("snapshots")?.Items().Count() ?? 0),
        };
    }

    /// <summary>Follows the links down to the node whose offsets are offsets in the volume.</summary>
    public static string Bottom(IReadOnlyDictionary<string, string> below, string nodeName)
    {
        // The bound prevents an endless loop if the links form a cycle.
        for (var steps = 0; steps <= below.Count && below.TryGetValue(nodeName, out var under); steps++)
            nodeName = under;
        return nodeName;
    }

    public static IReadOnlyList<DeviceStatus> ReadDevices(JsonElement devices) =>
    [
        .. devices.Items().Select(device => new DeviceStatus(
            device.Text("device") is { Length: > 0 } name ? name : device.Text("qdev") ?? "?",
            device.Member("inserted")?.Text("node-name") ?? "", device.Text("io-status") ?? "",
            device.Member("inserted")?.Text("file") ?? "", device.Member("inserted")?.Flag("ro") ?? false)
        {
            VirtualBytes = device.Member("inserted")?.Member("image")?.Number("virtual-size") ?? 0,
        }),
    ];

    private static ILookup<string, string> BackingOf(JsonElement devices)
    {
        List<(string Node, string File)> found = [];
        foreach (var inserted in devices.Items().Select(device => device.Member("inserted")).OfType<JsonElement>())
            for (var at = inserted.Member("image")?.Member("backing-image"); at is { } image; at = image.Member("backing-image"))
                found.Add((inserted.Text("node-name") ?? "", image.Text("filename") ?? ""));
        return found.ToLookup(one => one.Node, one => one.File);
    }

    /// <summary>
    /// Reconstructs the nodes from those of the previous poll that still exist, and from the devices. Thresholds are unknown.
    /// </summary>
    private BlockState WithNodesOf(BlockState? last)
    {
        var nodes = (last?.Nodes.Values ?? []).Where(node => HighestBytes.ContainsKey(node.NodeName))
            .ToDictionary(node => node.NodeName, node => node with { WriteThresholdBytes = null });
        foreach (var device in Devices.Where(device => device.NodeName.Length > 0))
        {
            var bottom = Bottom(Below, device.NodeName);
            nodes.TryAdd(bottom, NodeDescription.UnderDevice(bottom, device.FileName, device.ReadOnly));
        }
        return this with { Nodes = nodes };
    }
}
