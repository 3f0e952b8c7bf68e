using System.Text.Json;
using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Monitor.Orders;

/// <param name="IsComplete">The bitmap is recording and consistent, so it covers every write since its creation.</param>
public sealed record DirtyBitmap(string Name, long GranularityBytes, bool IsPersistent, bool IsComplete)
{
    /// <summary>A QEMU has crashed while it used the bitmap. No program can use it now, and QEMU refuses to resize its image.</summary>
    public bool IsInconsistent { get; init; }
}

/// <summary>One image that QEMU has open.</summary>
/// <param name="Node">The name of the image's format node.</param>
/// <param name="FileNode">The node that has the socket, device or file open.</param>
/// <param name="Path">The path of that socket, device or file; empty for other protocols.</param>
/// <param name="KeepsBitmaps">The image can store persistent bitmaps (qcow2 version 3).</param>
public sealed record OpenImage(string Node, string FileNode, string Path, string Format, long SizeBytes, bool ReadOnly, bool KeepsBitmaps,
    IReadOnlyList<DirtyBitmap> Bitmaps, bool HasSubclusters = false)
{
    /// <summary>The image has lazy refcounts that are not up to date.</summary>
    public bool IsDirty { get; init; }

    /// <summary>QEMU's LUKS driver is above this image, so the guest sees other bytes than the volume has.</summary>
    public bool IsEncrypted { get; init; }
}

/// <summary>The backing chain of a QEMU device or export.</summary>
/// <param name="Root">The node that the device or export is attached to. It may be a filter above the first image.</param>
/// <param name="Images">The images, top first.</param>
public sealed record OpenChain(string Root, IReadOnlyList<OpenImage> Images);

/// <summary>QEMU's open images and their backing chains.</summary>
/// <param name="Images">All images, including those in no chain.</param>
/// <param name="Exports">The ids of QEMU's block exports.</param>
/// <param name="UncopiedBytes">
/// The bytes that block jobs have not started to copy, from their dirty bitmaps. Unlike job progress, this does not lag.
/// </param>
public sealed record BlockGraph(IReadOnlyList<OpenChain> Chains, IReadOnlyList<OpenImage> Images, IReadOnlySet<string> Nodes, IReadOnlyList<string> Exports, long UncopiedBytes)
{
    /// <param name="links">
    /// The reply to <c>x-debug-query-block-graph</c>, the only query that names the backing node of a node that only an export uses.
    /// </param>
    /// <param name="devices">The reply to <c>query-blockstats</c>; null to find the devices in the links.</param>
    public static BlockGraph Read(JsonElement nodes, JsonElement links, JsonElement? devices, JsonElement exports)
    {
        var names = NamesIn(links);
        // The descriptions may be older than the links, and include deleted nodes.
        var existing = names.SelectMany(name => name).ToHashSet();
        var byName = nodes.Items().Where(node => existing.Contains(node.Text("node-name") ?? ""))
            .ToLookup(node => node.Text("node-name") ?? "");
        var edges = (links.Member("edges") ?? default).Items()
            .ToLookup(edge => (names[edge.Number("parent")].FirstOrDefault(), edge.Text("name")), edge => names[edge.Number("child")].FirstOrDefault());
        string? Child(string node, string role) => edges[(node, role)].FirstOrDefault();
        bool IsFormat(string node) => byName[node].FirstOrDefault().Text("drv") is "qcow2" or "raw";

        // The bound prevents an endless loop if the links form a cycle.
        IEnumerable<string> Walk(string? node, Func<string, string?> next)
        {
            for (var steps = 0; node is not null && steps <= byName.Count; node = next(node), steps++)
                yield return node;
        }

        string Bottom(string node) => Walk(node, above => Child(above, "file")).Last();

        var encrypted = byName.Where(node => node.First().Text("drv") == "luks").Select(node => Bottom(node.Key)).ToHashSet();
        OpenImage Image(string node) => ReadImage(byName[node].FirstOrDefault(), byName[Bottom(node)].FirstOrDefault())
            with { IsEncrypted = encrypted.Contains(Bottom(node)) };

        OpenChain Chain(string root) => new(root,
        [
            .. Walk(root, node => Child(node, "backing") ?? (IsFormat(node) ? null : Child(node, "file")))
                .Where(node => IsFormat(node) || (Child(node, "backing") ?? Child(node, "file")) is null).Select(Image),
        ]);

        var roots = (devices?.Items().Select(device => device.Text("node-name")) ?? DeviceRootsIn(links))
            .Concat(exports.Items().Select(export => export.Text("node-name")));
        return new(
            [.. roots.OfType<string>().Distinct().Select(Chain).Where(chain => chain.Images.Count > 0)], [.. byName.Select(node => node.Key).Where(IsFormat).Select(Image)],
            byName.Select(node => node.Key).ToHashSet(), [.. exports.Items().Select(export => export.Text("id") ?? "")],
            nodes.Items().SelectMany(node => (node.Member("dirty-bitmaps") ?? default).Items()).Where(bitmap => bitmap.Text("name") is null).Sum(bitmap => bitmap.Number("count") ?? 0));
    }

    /// <summary>The names of the block nodes, by their ids in the links.</summary>
    internal static ILookup<long?, string> NamesIn(JsonElement links) => (links.Member("nodes") ?? default).Items()
        .Where(node => node.Text("type") == "block-driver").ToLookup(node => node.Number("id"), node => node.Text("name") ?? "");

    /// <remarks>The backends of jobs and exports have no name.</remarks>
    private static IEnumerable<string?> DeviceRootsIn(JsonElement links)
    {
        var names = NamesIn(links);
        var devices = (links.Member("nodes") ?? default).Items()
            .Where(node => node.Text("type") == "block-backend" && node.Text("name") is { Length: > 0 })
            .Select(node => node.Number("id")).ToHashSet();
        return (links.Member("edges") ?? default).Items().Where(edge => devices.Contains(edge.Number("parent")))
            .Select(edge => names[edge.Number("child")].FirstOrDefault());
    }

    private static OpenImage ReadImage(JsonElement node, JsonElement bottom)
    {
        var file = new NodeDescription(bottom.Text("node-name") ?? "", bottom.Text("drv") ?? "", bottom.Text("file") ?? "", false, null);
        var qcow2 = node.Member("image")?.Member("format-specific")?.Member("data");
        return new(
            node.Text("node-name") ?? "", file.NodeName, file.OpenPath ?? "", node.Text("drv") == "qcow2" ? "qcow2" : "raw",
            node.Member("image")?.Number("virtual-size") ?? 0, node.Flag("ro"), qcow2?.Text("compat") == "1.1",
            [
                .. (node.Member("dirty-bitmaps") ?? default).Items().Where(bitmap => bitmap.Text("name") is not null).Select(bitmap => new DirtyBitmap(
                    bitmap.Text("name")!, bitmap.Number("granularity") ?? 0, bitmap.Flag("persistent"),
                    bitmap.Flag("recording") && !bitmap.Flag("inconsistent")) { IsInconsistent = bitmap.Flag("inconsistent") }),
            ], qcow2?.Flag("extended-l2") == true) { IsDirty = node.Member("image")?.Flag("dirty-flag") == true };
    }
}
