namespace OvirtSpm.Contracts;

/// <param name="WithInternal">Also reads the internal (qcow2) snapshots from the images.</param>
public sealed record ListSnapshotsRequest(string Volume, bool? WithInternal = null) : IPoolRequest<SnapshotsReply>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <param name="Host">Id of the host that has the disk active for writing; null when none has.</param>
/// <param name="Snapshots">The snapshots, newest first.</param>
public sealed record SnapshotsReply(string Volume, string? Alias, int? Host, IReadOnlyList<SnapshotReply> Snapshots)
{
    /// <summary>The disk's volumes that have internal snapshots, from the top down. Null unless they were requested.</summary>
    public IReadOnlyList<InternalSnapshotsReply>? Internal { get; init; }
}

/// <summary>The snapshots that QEMU has stored inside one volume's image.</summary>
/// <param name="Names">At most the first 100.</param>
public sealed record InternalSnapshotsReply(string Volume, IReadOnlyList<string> Names);

/// <param name="State">
/// <c>ready</c> · <c>merging</c> · <c>half merged</c>: its point-in-time content is lost; delete it again to complete the merge.
/// </param>
public sealed record SnapshotReply(string Name, string Volume, DateTimeOffset Taken, long VirtualSizeBytes, long AllocatedBytes, string State);
