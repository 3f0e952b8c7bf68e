namespace OvirtSpm.Contracts;

public sealed record ListSnapshotsRequest(string Volume) : IPoolRequest<SnapshotsReply>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <param name="Host">Id of the host that has the disk active for writing; null when none has.</param>
/// <param name="Snapshots">The snapshots, newest first.</param>
public sealed record SnapshotsReply(string Volume, string? Alias, int? Host, IReadOnlyList<SnapshotReply> Snapshots);

/// <param name="State">
/// <c>ready</c> · <c>merging</c> · <c>half merged</c>: its point-in-time content is lost; delete it again to complete the merge.
/// </param>
public sealed record SnapshotReply(string Name, string Volume, DateTimeOffset Taken, long VirtualSizeBytes, long AllocatedBytes, string State);
