using System.Text.Json.Nodes;

namespace OvirtSpm.Guests.Tests;

/// <summary>The block graph of a <see cref="ScriptedQemu"/>: qcow2 nodes on NBD sockets, and one device.</summary>
sealed class ScriptedImages(string socket)
{
    /// <summary>The socket of each image by node name. Null for a node without storage.</summary>
    public Dictionary<string, string?> Sockets { get; } = new() { ["disk"] = socket };

    /// <summary>The nodes that the device uses, top first.</summary>
    public List<string> Chain { get; } = ["disk"];

    /// <summary>The nodes whose lazy refcounts are not up to date.</summary>
    public HashSet<string> Dirty { get; } = [];

    /// <summary>The bitmaps of the top that a crashed QEMU has left in use.</summary>
    public List<string> InconsistentBitmaps { get; } = [];

    public long SizeBytes { get; set; } = GuestWorld.DiskBytes;

    /// <summary>The kind of the device's first error. With -blockdev, QEMU never resets it.</summary>
    public string IoStatus { get; set; } = "ok";

    public IEnumerable<string?> Volumes => Chain.Select(node => Path.GetFileNameWithoutExtension(Sockets[node]));

    IEnumerable<string> Images => Sockets.Keys.Where(node => Sockets[node] is not null);

    List<string> Nodes => [.. Sockets.Keys, .. Images.Select(FileOf)];

    public string SocketAt(int depth) => Sockets[Chain[depth]]!;

    public object Query(string command, JsonNode? arguments) => command switch
    {
        "query-named-block-nodes" =>
            Images.SelectMany(node => new[] { Describe(node, "qcow2", node), Describe(FileOf(node), "nbd", node) }),
        "query-blockstats" when arguments is null => new[] { new { Device = "", Qdev = "vda", NodeName = Chain[0] } },
        "query-blockstats" => Nodes.Select(node => new
        {
            NodeName = node, Stats = new Dictionary<string, int> { ["wr_highest_offset"] = 0 },
            Parent = Images.Contains(node) ? new { NodeName = FileOf(node) } : null,
        }),
        "query-block" => new[] { new { Device = "", Qdev = "vda", IoStatus, Inserted = Describe(Chain[0], "qcow2", Chain[0]) } },
        "x-debug-query-block-graph" => new
        {
            Nodes = Nodes.Select((name, id) => new { id, name, Type = "block-driver" }),
            Edges = Images.Select(node => Edge(node, "file", FileOf(node)))
                .Concat(Chain.Zip(Chain.Skip(1), (upper, lower) => Edge(upper, "backing", lower))),
        },
        "query-block-exports" => Array.Empty<object>(),
        _ => throw new NotSupportedException($"the scripted QEMU does not know '{command}'"),
    };

    static string FileOf(string node) => $"{node}-file";

    object Edge(string parent, string name, string child) => new
    {
        Parent = Nodes.IndexOf(parent), name, Child = Nodes.IndexOf(child),
        Perm = new[] { Chain.IndexOf(parent) > 0 ? "consistent-read" : "write" },
    };

    object Describe(string node, string driver, string image) => new
    {
        NodeName = node, Drv = driver, File = $"nbd+unix:///?socket={Sockets[image]}", Ro = Chain.IndexOf(image) > 0,
        Image = new { VirtualSize = SizeBytes, DirtyFlag = Dirty.Contains(node) },
        DirtyBitmaps = InconsistentBitmaps.Where(_ => node == Chain[0]).Select(name => new { name, Inconsistent = true }),
    };
}
