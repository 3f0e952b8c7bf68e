using System.Text.Json;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Guests;

/// <summary>Reads a <see cref="BlockState"/> over QMP.</summary>
public static class BlockPoll
{
    /// <summary>Polls QEMU. None of the commands drains a node, so QEMU replies even while a write is held (R16).</summary>
    /// <exception cref="QmpCommandException">QEMU rejected one of the commands.</exception>
    /// <exception cref="QmpSessionException">The session has ended, or a command timed out.</exception>
    public static async Task<BlockState> RunAsync(GuestOrders orders, PollScope scope)
    {
        var replies = await Task.WhenAll(
            orders.RunAsync("query-jobs"), orders.RunAsync("query-blockstats", new { QueryNodes = true }),
            orders.RunAsync("query-blockstats"), orders.RunAsync("query-status"));
        // query-named-block-nodes crashes QEMU 7.2 while a finished stream job is not yet dismissed, because the job's filter node has lost
        // its child. A job can finish at any moment, so skip the query while any stream job is listed.
        var isStreaming = replies[0].Items().Any(job => job.Text("type") == "stream");
        var (nodes, isCurrent) = (orders.Nodes.Latest ?? new(default), false);
        if (!isStreaming)
            (nodes, isCurrent) = await orders.Nodes.GetAsync(orders, scope.HasFlag(PollScope.Images));

        var state = Read(nodes, isCurrent, replies[1], replies[2], replies[3]);
        var lacksFiles = isStreaming && state.Devices.Any(device => device.NodeName.Length > 0 && state.BottomOf(device) is null);
        var needsIoStatus = scope.HasFlag(PollScope.IoStatus) || scope.HasFlag(PollScope.IoStatusIfPaused) && state.RunStatus == "io-error";
        return lacksFiles || needsIoStatus ? WithDevices(state, await orders.RunAsync("query-block")) : state;
    }

    /// <summary>Parses the replies, ignoring members that are missing or have an unexpected type.</summary>
    /// <param name="isCurrent">False if the nodes were described earlier. Some may be gone, and their thresholds are unknown.</param>
    /// <param name="nodeStats">The reply to <c>query-blockstats</c> with <c>query-nodes</c>.</param>
    /// <param name="deviceStats">The reply to <c>query-blockstats</c> without it.</param>
    public static BlockState Read(NodeList described, bool isCurrent, JsonElement nodeStats, JsonElement deviceStats, JsonElement status)
    {
        Dictionary<string, long> highest = [];
        Dictionary<string, string> below = [];
        foreach (var node in nodeStats.Items())
        {
            if (node.Text("node-name") is not { Length: > 0 } name)
                continue;
            if (node.Member("stats")?.Number("wr_highest_offset") is { } end and >= 0)
                highest[name] = end;
            if (node.Member("parent")?.Text("node-name") is { Length: > 0 } under)
                below[name] = under;
        }
        var nodes = isCurrent ? described.Nodes : described.Nodes.Values.Where(node => highest.ContainsKey(node.NodeName))
            .ToDictionary(node => node.NodeName, node => node with { WriteThresholdBytes = null });

        List<DeviceStatus> devices = [];
        List<(string Top, string File)> backing = [];
        foreach (var device in deviceStats.Items())
        {
            var top = device.Text("node-name") ?? "";
            devices.Add(new(NameOf(device), top, nodes.GetValueOrDefault(top)?.ReadOnly ?? false)
            {
                VirtualBytes = described.VirtualBytes.GetValueOrDefault(top),
                ResetsIoStatus = device.Text("device") is { Length: > 0 },
            });
            for (var at = device.Member("backing"); at is { } layer; at = layer.Member("backing"))
                backing.Add((top, nodes.GetValueOrDefault(BlockState.Bottom(below, layer.Text("node-name") ?? ""))?.FileName ?? ""));
        }
        return new(status.Text("status") ?? "unknown", nodes, highest, below, devices)
        {
            Backing = backing.ToLookup(one => one.Top, one => one.File),
            InternalSnapshots = described.InternalSnapshots,
        };
    }

    /// <summary>Adds the reply to <c>query-block</c>: each device's io-status, and its top image if that has no description yet.</summary>
    public static BlockState WithDevices(BlockState state, JsonElement reply)
    {
        var byName = reply.Items().ToLookup(NameOf);
        var nodes = state.Nodes.ToDictionary();
        List<DeviceStatus> devices = [];
        foreach (var device in state.Devices)
        {
            var listed = byName[device.Name].FirstOrDefault();
            var known = device with { IoStatus = listed.Text("io-status") ?? "" };
            if (listed.Member("inserted") is { } inserted && inserted.Text("node-name") == device.NodeName)
            {
                known = known with { ReadOnly = inserted.Flag("ro"), VirtualBytes = inserted.Member("image")?.Number("virtual-size") ?? 0 };
                var bottom = BlockState.Bottom(state.Below, device.NodeName);
                if (!nodes.ContainsKey(bottom))
                    nodes[bottom] = NodeDescription.UnderDevice(bottom, inserted.Text("file") ?? "", known.ReadOnly);
            }
            devices.Add(known);
        }
        return new(state.RunStatus, nodes, state.HighestBytes, state.Below, devices)
        {
            Backing = state.Backing, InternalSnapshots = state.InternalSnapshots, HasIoStatus = true,
        };
    }

    private static string NameOf(JsonElement device) => device.Text("device") is { Length: > 0 } name ? name : device.Text("qdev") ?? "?";
}
