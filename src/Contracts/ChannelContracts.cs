namespace OvirtSpm.Contracts;

/// <summary>Offers the node of the client's own host a shared memory for the data of a transfer.</summary>
/// <param name="Process">The id of the client's process.</param>
/// <param name="Descriptor">The process's file descriptor of a memfd, which must be sealed against shrinking.</param>
/// <param name="Secret">The random part of the memfd's name. It proves that the memory belongs to the client.</param>
public sealed record ChannelRequest(int Process, int Descriptor, string Secret);

public sealed record ChannelReply(string Channel);

/// <summary>R55: a request of the host that moves the data of a transfer in place of the SPM.</summary>
/// <param name="Step">One of <see cref="DelegationSteps"/>.</param>
/// <param name="Session">From the reply to the first step. Another attempt with the same transfer id has another session.</param>
/// <param name="Writer">Identifies the one writer of an upload.</param>
/// <param name="Bytes">The bytes that have been received, or the size to which the volume must grow.</param>
public sealed record DelegationRequest(string Step, string? Session = null, string? Writer = null, long Bytes = 0);

public static class DelegationSteps
{
    /// <summary>Describes the transfer's volumes, and changes nothing.</summary>
    public const string Describe = "describe";

    /// <summary>Succeeds only if the transfer has been open all the time. For an upload, it also claims the right to write.</summary>
    public const string Confirm = "confirm";

    /// <summary>Shows that the host of a download still runs. It does not count as activity of the client.</summary>
    public const string KeepAlive = "keep-alive";

    public const string Grow = "grow";

    /// <summary>The host sends nothing more. An upload's image is complete and durable, and the map entry has been cleared.</summary>
    public const string Complete = "complete";

    /// <summary>Cancels the transfer. The writer of an upload has stopped and cleared its map entry.</summary>
    public const string Abandon = "abandon";
}

/// <param name="Layers">For the first step: the new volume of an upload, or the chain of a download from its top.</param>
public sealed record DelegationReply(string Session, bool IsUpload, long SizeBytes, IReadOnlyList<DelegatedLayer> Layers);

/// <summary>A volume of a transfer. A host reads its extents from the storage's metadata, and never takes them from a reply.</summary>
/// <param name="SizeBytes">The usable length of the stored bytes.</param>
/// <param name="CapacityBytes">The virtual size of a new qcow2 image.</param>
/// <param name="Path">The volume's file, relative to the domain's directory; null on a LUN.</param>
public sealed record DelegatedLayer(
    string Volume, bool IsRaw, long SizeBytes, bool HasParent, bool IsBlank, long CapacityBytes, string? Path);

/// <param name="IsShared">False if the two SPMs of a move are on different machines.</param>
public sealed record MemoryReply(bool IsShared);
