using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

/// <summary>A Disk Paxos lease, held exclusively under a host id. The version of the SPM lease is the pool's epoch.</summary>
/// <remarks>
/// The lease is not renewed; it lasts as long as the host id's generation. Only <see cref="MayWrite"/>, not <see cref="HeldVersion"/>,
/// permits a write. <see cref="AcquireAsync"/>, <see cref="ReleaseAsync"/> and <see cref="ConfirmAsync"/> must not overlap;
/// <see cref="PeekAsync"/> may run concurrently with them.
/// </remarks>
public sealed partial class ResourceLease
{
    private readonly LeaseKeeper keeper;
    private readonly LeaseGeometry geometry;
    private readonly LeaseName resource;
    private readonly long offset;
    private readonly LeaseClock clock;
    private readonly IChoice choice;
    private readonly LeaseIo io;
    private PendingWrite? lastVote;
    private PendingWrite? lastLeader;
    private Holding? held;
    private int knownHosts;
    private ulong retracted;
    private int busy;

    /// <summary>A buffer that <see cref="PeekAsync"/> reuses, because it runs every second. Null while in use.</summary>
    private byte[]? peeked;

    /// <param name="area">The area that contains the resource, which may differ from the lockspace's.</param>
    /// <param name="offsetBytes">The resource's offset in the area; a multiple of <see cref="LeaseGeometry.AlignBytes"/>.</param>
    /// <exception cref="ArgumentException">A name or the offset is invalid, or the lockspace is not the keeper's.</exception>
    public ResourceLease(
        ILeaseArea area, long offsetBytes, LeaseGeometry geometry, string lockspace, string resource, LeaseKeeper keeper,
        TimeProvider bootClock, IChoice choice)
    {
        AreaFit.Check(area, offsetBytes, geometry);
        if (!keeper.Lockspace.Matches(LeaseName.Of(lockspace)) || keeper.Geometry != geometry)
        {
            throw new ArgumentException($"resource '{resource}' of lockspace '{lockspace}' cannot be held under a host id of '{keeper.Lockspace}' "
                + "or of another geometry", nameof(lockspace));
        }

        (this.keeper, this.geometry, this.resource, offset, this.choice) = (keeper, geometry, LeaseName.Of(resource), offsetBytes, choice);
        (clock, io) = (new LeaseClock(bootClock), new LeaseIo(area, bootClock, keeper.Outstanding));
    }

    /// <summary>The lease version granted to our current generation, or 0. This does not check the deadline.</summary>
    public ulong HeldVersion =>
        Volatile.Read(ref held) is { IsReleasing: false } now && now.Generation == keeper.Generation ? now.Leader.LeaseVersion : 0;

    /// <summary>
    /// Whether a write may be issued under the grant of <paramref name="leaseVersion"/>. Thread-safe; call it before every write.
    /// </summary>
    /// <param name="margin">How much of the deadline must be left.</param>
    public bool MayWrite(ulong leaseVersion, TimeSpan margin = default) =>

        // Check the deadline first. In the other order, a rejoin in between would pair the new deadline with the old generation.
        keeper.Deadline.Holds(margin) && leaseVersion != 0 && HeldVersion == leaseVersion;

    /// <summary>Acquires the resource exclusively.</summary>
    /// <exception cref="OperationCanceledException">
    /// Canceled before this host could have become the owner, or after its proposal was retracted.
    /// </exception>
    /// <exception cref="InvalidOperationException">Another call on this lease is running.</exception>
    public async ValueTask<AcquireOutcome> AcquireAsync(AcquireOptions options, CancellationToken stop)
    {
        using var only = Enter();
        return await new Attempt(this, options, stop).RunAsync();
    }

    /// <summary>Reads the owner with one two-sector read, plus the owner's vote if another host wrote the leader record.</summary>
    public async ValueTask<LeaderView> PeekAsync()
    {
        var head = Interlocked.Exchange(ref peeked, null) ?? new byte[2 * geometry.SectorSize];
        var failure = await io.ReadAsync(offset, head, keeper.Timing.IoTimeout);
        if (failure is not null)
        {
            return new LeaderView(RecordError.None, failure, OwnerId: 0, Generation: 0, LeaseVersion: 0, IsFree: false, Request: null);
        }

        var error = ResourceSector.Check(head.AsSpan(0, geometry.SectorSize), geometry, keeper.Lockspace, resource, out var leader);
        if (error != RecordError.None)
        {
            return new LeaderView(error, IoError: null, OwnerId: 0, Generation: 0, LeaseVersion: 0, IsFree: false, Request: null);
        }

        // Requests are never cleared; one is satisfied once the lease reaches the requested version.
        var asked = RequestRecord.TryParse(head.AsSpan(geometry.SectorSize), out var request) == RecordError.None
            && request.Mode != 0 && request.LeaseVersion > leader!.LeaseVersion;
        peeked = head;
        var free = leader!.Timestamp == 0;
        if (!free && leader.WriteId != leader.OwnerId)
        {
            (free, failure) = await IsReleasedByVoteAsync(leader);
        }

        return new LeaderView(RecordError.None, failure, (int)leader.OwnerId, leader.OwnerGeneration, leader.LeaseVersion, free, asked ? request : null);
    }

    /// <summary>
    /// Checks the owner's vote for a release. An owner whose grant was committed by a rival marks only its vote, not the leader record.
    /// </summary>
    private async ValueTask<(bool Released, string? Failure)> IsReleasedByVoteAsync(LeaderRecord leader)
    {
        if (leader.OwnerId == 0 || leader.WriteId == leader.OwnerId)
        {
            return (false, null);
        }

        var sector = new byte[geometry.SectorSize];
        var failure = await io.ReadAsync(offset + geometry.VoteOffset((int)leader.OwnerId), sector, keeper.Timing.IoTimeout);
        var released = failure is null && BallotBlock.TryParse(sector, out var vote) == RecordError.None
            && vote.IsReleased && vote.LeaseVersion == leader.LeaseVersion;
        return (released, failure);
    }

    private async ValueTask<(RecordError Error, LeaderRecord? Leader, string? Failure)> ReadLeaderAsync()
    {
        var sector = new byte[geometry.SectorSize];
        var failure = await io.ReadAsync(offset, sector, keeper.Timing.IoTimeout);
        return failure is null
            ? (ResourceSector.Check(sector, geometry, keeper.Lockspace, resource, out var leader), leader, null)
            : (RecordError.None, null, failure);
    }

    private const string StillInFlight = "an earlier write by this host to the same sector is still in flight and could overwrite this one";

    /// <returns>Null once the vote is durable. After an error it may or may not have landed.</returns>
    private async ValueTask<string?> WriteVoteAsync(BallotBlock vote)
    {
        // The previous vote can still be in flight: the wait for it timed out at a deadline that a renewal has since extended.
        if (lastVote is { HasReturned: false })
        {
            return StillInFlight;
        }

        var sector = new byte[geometry.SectorSize];
        vote.Format(sector);
        lastVote = io.Write(offset + geometry.VoteOffset(keeper.HostId), sector);
        return await ReturnedAsync(lastVote);
    }

    /// <summary>Marks our vote as released, so that other hosts treat this version as free even if a rival commits it for us.</summary>
    private async ValueTask<string?> WriteReleasedAsync(BallotBlock vote)
    {
        retracted = Math.Max(retracted, vote.LeaseVersion);
        return await WriteVoteAsync(vote.Released());
    }

    private async ValueTask<string?> WriteLeaderAsync(LeaderRecord leader)
    {
        if (lastLeader is { HasReturned: false })
        {
            return StillInFlight;
        }

        var sector = new byte[geometry.SectorSize];
        leader.Format(sector);
        lastLeader = io.Write(offset, sector);
        return await ReturnedAsync(lastLeader);
    }

    /// <summary>Waits until the deadline, because a write still in flight could undo the next write to the same sector.</summary>
    private async ValueTask<string?> ReturnedAsync(PendingWrite write) => await write.WithinAsync(keeper.Deadline.Margin);

    /// <summary>
    /// Waits up to T for each write of an earlier call: the sectors cannot be trusted until then. Returns an error if one remains.
    /// </summary>
    private async ValueTask<string?> EarlierWritesAsync()
    {
        foreach (var write in new[] { lastVote, lastLeader })
        {
            if (write is { HasReturned: false } && await write.WithinAsync(keeper.Timing.IoTimeout) is { } failure && !write.HasReturned)
            {
                return failure;
            }
        }

        return null;
    }

    private ulong NowSeconds => LeaseClock.OnDisk(clock.Now, 0);

    private Gate Enter() => Interlocked.Exchange(ref busy, 1) == 0
        ? new Gate(this)
        : throw new InvalidOperationException("one call on a resource lease at a time: two ballots of one host id destroy each other");

    private readonly struct Gate(ResourceLease lease) : IDisposable
    {
        public void Dispose() => Volatile.Write(ref lease.busy, 0);
    }

    /// <param name="Leader">The leader record as last read or written.</param>
    /// <param name="Vote">Our vote as last written.</param>
    /// <param name="Generation">The host id generation under which the lease is held.</param>
    /// <param name="IsReleasing">A release has started. Rivals may already consider the lease free, so it must not be used.</param>
    private sealed record Holding(
        LeaderRecord Leader, BallotBlock Vote, ulong Generation, bool IsReleasing = false, bool MayBeDeposed = false);
}
