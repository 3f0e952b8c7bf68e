namespace OvirtSpm.Monitor.Guests;

/// <summary>One drive of a guest.</summary>
/// <param name="NodeName">The format node that the device uses, not the node with the threshold. Empty without a medium.</param>
public sealed record DeviceStatus(string Name, string NodeName, bool ReadOnly = false)
{
    /// <summary>The size that the guest sees.</summary>
    public long VirtualBytes { get; init; }

    /// <summary>ok, nospace or failed; empty if it was not read, or the device keeps none. See <see cref="PauseCauses"/>.</summary>
    public string IoStatus { get; init; } = "";

    /// <summary>QEMU resets the io-status when it resumes the guest. It does so only for a device that was defined with -drive.</summary>
    public bool ResetsIoStatus { get; init; }

    /// <summary>The name by which libvirt reports the device's errors; null over QMP, which names the node.</summary>
    public string? Alias { get; init; }

    /// <summary>A file that a block job of libvirt writes to, or the highest one that it may write to; null without such a job.</summary>
    public string? JobTarget { get; init; }
}

/// <summary>The state of a guest's block layer, as read by one poll.</summary>
/// <param name="RunStatus">running, io-error, paused…</param>
/// <param name="Nodes">The block nodes, by name.</param>
/// <param name="HighestBytes">
/// Node name → end of the highest write since the node was opened, failed ones included. It lacks the nodes that were not measured.
/// </param>
/// <param name="Below">Node name → name of the node under it. QEMU 7.2 calls this link "parent".</param>
public sealed record BlockState(
    string RunStatus, IReadOnlyDictionary<string, NodeDescription> Nodes, IReadOnlyDictionary<string, long> HighestBytes,
    IReadOnlyDictionary<string, string> Below, IReadOnlyList<DeviceStatus> Devices)
{
    /// <summary>Maps each device's node name to the file names of its backing images.</summary>
    public required ILookup<string, string> Backing { get; init; }

    /// <summary>The number of internal qcow2 snapshots, summed over all nodes. Used only to detect a change.</summary>
    public int InternalSnapshots { get; init; }

    /// <summary>This poll has read the io-status of the devices.</summary>
    public bool HasIoStatus { get; init; }

    /// <summary>The images had to be read, but could not be. The next poll tries again.</summary>
    public bool LacksImages { get; init; }

    /// <summary>The sockets, devices and files that the guest has open.</summary>
    public IReadOnlyList<string> Files { get; } = [.. Nodes.Values.Select(node => node.OpenPath).OfType<string>()];

    /// <summary>The number of images in the longest chain.</summary>
    public int Layers => 1 + Backing.Select(chain => chain.Count()).DefaultIfEmpty().Max();

    /// <summary>The protocol node of a device's top image; null if it has none, or that node has no description.</summary>
    public NodeDescription? BottomOf(DeviceStatus device) => Nodes.GetValueOrDefault(Bottom(Below, device.NodeName));

    /// <summary>The backing images under a device's node, uppermost first.</summary>
    public IEnumerable<NodeDescription> BackingOf(string nodeName) =>
        Backing[nodeName].Select(file => NodeDescription.UnderDevice("", file, readOnly: true));

    /// <summary>Follows the links down to the node whose offsets are offsets in the volume.</summary>
    public static string Bottom(IReadOnlyDictionary<string, string> below, string nodeName)
    {
        // The bound prevents an endless loop if the links form a cycle.
        for (var steps = 0; steps <= below.Count && below.TryGetValue(nodeName, out var under); steps++)
            nodeName = under;
        return nodeName;
    }
}
