using System.Text.Json;
using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Monitor.Orders;

/// <summary>One reply to <c>query-named-block-nodes</c>.</summary>
public sealed class NodeList
{
    /// <summary>Ignores members that are missing or have an unexpected type.</summary>
    public NodeList(JsonElement reply)
    {
        Dictionary<string, NodeDescription> nodes = [];
        Dictionary<string, long> sizes = [];
        foreach (var node in reply.Items())
        {
            if (node.Text("node-name") is not { Length: > 0 } name)
                continue;
            nodes[name] = new(name, node.Text("drv") ?? "", node.Text("file") ?? "", node.Flag("ro"), node.Number("write_threshold") ?? 0);
            sizes[name] = node.Member("image")?.Number("virtual-size") ?? 0;
            InternalSnapshots += node.Member("image")?.Member("snapshots")?.Items().Count() ?? 0;
        }
        (Reply, Nodes, VirtualBytes) = (reply, nodes, sizes);
    }

    public JsonElement Reply { get; }

    public IReadOnlyDictionary<string, NodeDescription> Nodes { get; }

    public IReadOnlyDictionary<string, long> VirtualBytes { get; }

    /// <inheritdoc cref="BlockState.InternalSnapshots"/>
    public int InternalSnapshots { get; }
}

/// <summary>Keeps the descriptions of a QEMU's block nodes until a node is added, or is reopened with other access.</summary>
/// <remarks>
/// QEMU describes either all nodes or none, in a time that grows with the cube of a chain's length, and the guest's I/O waits meanwhile.
/// The links between the nodes are cheap to read, and show whether the descriptions still apply.
/// </remarks>
public sealed class NodeCache
{
    private volatile Entry? kept;

    /// <summary>The descriptions that were read last, whether they still apply or not; null if there are none.</summary>
    public NodeList? Latest { get; private set; }

    /// <summary>Must not be called while a stream job exists; see <see cref="BlockPoll"/>.</summary>
    /// <param name="mustRead">Sizes, bitmaps and thresholds must be current. They change without a trace in the links.</param>
    /// <returns>The descriptions, which may include nodes that have since been deleted, and whether this call has read them.</returns>
    public async Task<(NodeList Nodes, bool IsCurrent)> GetAsync(GuestOrders orders, bool mustRead)
    {
        var writable = await WritableAsync(orders);
        if (!mustRead && writable is not null && kept is { } earlier && earlier.Covers(writable))
        {
            // Forget the deleted nodes, because their names may be used again.
            kept = earlier with { Writable = writable };
            return (await earlier.Nodes, false);
        }
        var reading = ReadAsync(orders);
        kept = writable is null ? null : new(writable, reading);
        return (await reading, true);
    }

    /// <summary>Makes the next call read the nodes, for example because a disk may have been replaced under the same names.</summary>
    public void Clear() => kept = null;

    /// <returns>For each node, whether it may write to its file. Null if QEMU does not offer the query.</returns>
    private static async Task<Dictionary<string, bool>?> WritableAsync(GuestOrders orders)
    {
        JsonElement links;
        try
        {
            links = await orders.RunAsync("x-debug-query-block-graph");
        }
        catch (Qmp.QmpCommandException)
        {
            return null;
        }
        var writers = (links.Member("edges") ?? default).Items()
            .Where(edge => edge.Text("name") == "file" && (edge.Member("perm") ?? default).Items().Any(one => JsonText.Of(one) == "write"))
            .Select(edge => edge.Number("parent")).ToHashSet();
        Dictionary<string, bool> writable = [];
        foreach (var node in (links.Member("nodes") ?? default).Items().Where(node => node.Text("type") == "block-driver"))
            writable[node.Text("name") ?? ""] = writers.Contains(node.Number("id"));
        return writable;
    }

    private async Task<NodeList> ReadAsync(GuestOrders orders) =>
        Latest = new(await orders.RunAsync("query-named-block-nodes", new { Flat = true }));

    private sealed record Entry(Dictionary<string, bool> Writable, Task<NodeList> Nodes)
    {
        public bool Covers(Dictionary<string, bool> now) =>
            Nodes is { IsFaulted: false, IsCanceled: false }
            && now.All(node => Writable.TryGetValue(node.Key, out var before) && before == node.Value);
    }
}
