using System.Buffers;
using OvirtSpm.Leases.Ballot;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

public sealed partial class ResourceLease
{
    /// <summary>
    /// One call of <see cref="AcquireAsync"/>. It performs the I/O for <see cref="AcquireSteps"/> and <see cref="OwnerWatch"/>.
    /// </summary>
    private sealed partial class Attempt(ResourceLease lease, AcquireOptions options, CancellationToken stop)
    {
        private static readonly TimeSpan Poll = TimeSpan.FromSeconds(1);
        private readonly LeaseKeeper keeper = lease.keeper;
        private readonly ulong generation = lease.keeper.Generation;
        private AcquireSteps steps;
        private OwnerWatch? watch;
        private int pauses;

        /// <summary>The error in the vote that aborted the last ballot.</summary>
        private RecordError badVote;

        /// <summary>The leader record last named our generation, so a failed attempt may leave this host as the owner.</summary>
        private bool mayOwn;

        public async ValueTask<AcquireOutcome> RunAsync()
        {
            if (await lease.EarlierWritesAsync() is { } late)
            {
                return new AcquireOutcome.IoFailed(
                    $"'{lease.resource}' cannot be acquired while an earlier write by this host is still in flight: {late}");
            }

            Begin();
            while (true)
            {
                // Checked before every write below: a host that was paused here must not continue a ballot after losing its host id.
                if (!Alive())
                {
                    return Lost();
                }

                var isBetweenBallots = steps.Phase is AcquirePhase.ReadAll or AcquirePhase.JudgeOwner or AcquirePhase.ReadLeader;
                if (stop.IsCancellationRequested && isBetweenBallots)
                {
                    return await RetractAsync() is { } retractFailure ? Unknown(retractFailure)
                        : mayOwn ? Unknown("stopped while the lease recorded this host as its owner")
                        : throw new OperationCanceledException(stop);
                }

                var outcome = steps.Phase switch
                {
                    AcquirePhase.ReadAll => await ReadAllAsync(),
                    AcquirePhase.JudgeOwner => await CheckOwnerAsync(),
                    AcquirePhase.ReadLeader => await ReadLeaderAsync(),
                    AcquirePhase.Ballot => await BallotAsync(),
                    AcquirePhase.WriteLeader => await WriteLeaderAsync(),
                    _ => await EndedAsync(),
                };
                if (outcome is not null)
                {
                    return outcome;
                }
            }
        }

        private void Begin()
        {
            (watch, pauses) = (null, 0);
            steps = AcquireSteps.Begin(new OwnerValue((ulong)keeper.HostId, generation, lease.NowSeconds), Math.Max(1, options.MaxBallots), lease.retracted);
        }

        // Check the deadline first. In the other order, a rejoin in between would pair the new deadline with the old generation.
        private bool Alive() => generation != 0 && keeper.Deadline.Holds() && keeper.Generation == generation;

        private async ValueTask<AcquireOutcome?> ReadAllAsync()
        {
            watch = null;
            var bytes = lease.knownHosts == 0 ? lease.geometry.AlignBytes : lease.geometry.BallotReadBytes(lease.knownHosts);
            var area = ArrayPool<byte>.Shared.Rent(bytes);
            if (await lease.io.ReadAsync(lease.offset, area.AsMemory(0, bytes), keeper.Timing.IoTimeout) is { } failure)
            {
                // The buffer is not returned to the pool: after a timeout the device may still write to it.
                return await FailedAsync(failure);
            }

            var outcome = await ParseAreaAsync(area, bytes);
            ArrayPool<byte>.Shared.Return(area);
            return outcome;
        }

        private async ValueTask<AcquireOutcome?> ParseAreaAsync(byte[] area, int bytes)
        {
            var error = ResourceSector.Check(area.AsSpan(0, lease.geometry.SectorSize), lease.geometry, keeper.Lockspace, lease.resource, out var leader);
            if (error == RecordError.None && leader!.NumHosts < (ulong)keeper.HostId)
            {
                error = RecordError.WrongHostCount;
            }

            if (error != RecordError.None)
            {
                return Refused(error, 0);
            }

            lease.knownHosts = (int)leader!.NumHosts;
            if (lease.geometry.BallotReadBytes(lease.knownHosts) > bytes)
            {
                return null;
            }

            var (highest, ownVote) = (0UL, default(BallotBlock));
            sharers.Clear();
            for (var host = 1; host <= lease.knownHosts; host++)
            {
                var at = lease.geometry.VoteOffset(host);
                var sector = area.AsSpan((int)at, lease.geometry.SectorSize);
                error = BallotBlock.TryParse(sector, out var vote);
                if (error != RecordError.None)
                {
                    // R29: a corrupt vote aborts the attempt even before the first ballot.
                    return await RefusedAfterRetractAsync(error, at);
                }

                NoteSharer(host, sector);
                highest = Math.Max(highest, vote.Promised);
                ownVote = host == keeper.HostId ? vote : ownVote;
            }

            steps = steps.ReadAll(leader, highest, ownVote, options.MinimumVersion);
            mayOwn = leader.Timestamp != 0 && leader.OwnerId == (ulong)keeper.HostId && leader.OwnerGeneration == generation;
            return steps.Phase == AcquirePhase.Ballot ? await AwaitSharersAsync() : null;
        }

        private async ValueTask<AcquireOutcome?> CheckOwnerAsync()
        {
            var leader = steps.Leader!;
            var owner = (int)leader.OwnerId;
            watch ??= Watch(owner, leader.OwnerGeneration);
            var askedAt = lease.clock.Now;
            var (error, record, failure) = await keeper.ReadHostAsync(owner);
            if (failure is not null)
            {
                return await FailedAsync(failure);
            }

            if (error != RecordError.None || record is null)
            {
                // An invalid sector counts as alive. That includes another host id's record: it is a misdirected write, and the owner whose
                // record it overwrote may be alive.
                return await OwnedAsync(new AcquireOutcome.Refused(error, lease.geometry.HostIdOffset(owner),
                    $"'{lease.resource}' is owned by host id {owner}, whose sector in the lockspace is damaged: {error.Explain()}"));
            }

            var mayDepose = options.Depose != 0 && options.Depose == leader.LeaseVersion;
            if (watch.IsGone(record, askedAt, lease.clock.Now) || (await lease.IsReleasedByVoteAsync(leader)).Released || mayDepose)
            {
                steps = steps.OwnerIsGone(lease.NowSeconds);
                return await AwaitSharersAsync();
            }

            var alive = watch.SeenAlive && !watch.IsOverdue;
            if (alive && !options.WaitForLiveOwner)
            {
                return await OwnedAsync(new AcquireOutcome.OwnedByLiveHost(owner, leader.OwnerGeneration, record.Resource.ToString()));
            }

            if (!alive && !options.WaitForDeadOwner && !options.WaitForLiveOwner)
            {
                return await OwnedAsync(new AcquireOutcome.OwnerMayLive(owner, leader.OwnerGeneration, record.Resource.ToString(), watch.Remaining));
            }

            await PauseAsync(watch.Remaining < Poll ? watch.Remaining : Poll);
            var (leaderError, now, readFailure) = await lease.ReadLeaderAsync();
            if (readFailure is null && (leaderError != RecordError.None || now != leader))
            {
                steps = steps.LeaderChanged();
            }

            return readFailure is null ? null : await FailedAsync(readFailure);
        }

        private async ValueTask<AcquireOutcome?> ReadLeaderAsync()
        {
            // Rivals in lockstep would keep outvoting each other, so back off randomly, doubling the limit up to sanlock's one second.
            var longest = Math.Min(1000, 125 << Math.Min(pauses++, 3));
            await PauseAsync(TimeSpan.FromMilliseconds(lease.choice.Pick(longest, "pause before the next ballot, ms")));
            if (!Alive())
            {
                return Lost();
            }

            var (error, now, failure) = await lease.ReadLeaderAsync();
            if (failure is not null)
            {
                return await FailedAsync(failure);
            }

            if (error != RecordError.None)
            {
                return await RefusedAfterRetractAsync(error, 0);
            }

            steps = steps.ReadLeader(now!);
            return null;
        }

        private async ValueTask<AcquireOutcome?> BallotAsync()
        {
            if (steps.Round.Phase is BallotPhase.WritePromise or BallotPhase.WriteAccept)
            {
                // This overwrites the vote that an earlier grant needs for its release, so from here on only this attempt's result counts.
                Volatile.Write(ref lease.held, null);
                if (await lease.WriteVoteAsync(steps.Round.VoteToWrite) is { } writeFailure)
                {
                    return await FailedAsync(writeFailure);
                }

                steps = steps.VoteWritten();
                return null;
            }

            var bytes = lease.geometry.BallotReadBytes(steps.Round.NumHosts);
            var area = ArrayPool<byte>.Shared.Rent(bytes);
            if (await lease.io.ReadAsync(lease.offset, area.AsMemory(0, bytes), keeper.Timing.IoTimeout) is { } failure)
            {
                return await FailedAsync(failure);
            }

            // Only the latest scan counts, because a host may have released its shared hold since the previous one.
            sharers.Clear();
            var scanning = steps.Round.Phase;
            while (steps.Phase == AcquirePhase.Ballot && steps.Round.Phase == scanning)
            {
                var host = steps.Round.NextHost;
                var sector = area.AsSpan((int)lease.geometry.VoteOffset(host), lease.geometry.SectorSize);
                badVote = BallotBlock.TryParse(sector, host, lease.geometry.MaxHosts, out var vote);

                // R29: a misplaced vote may have overwritten a decisive one. Those of older versions are ignored, and Saw checks our own.
                if (badVote == RecordError.Misplaced && (host == keeper.HostId || vote.LeaseVersion < steps.Round.Version))
                {
                    badVote = RecordError.None;
                }

                steps = badVote == RecordError.None ? steps.Saw(vote) : steps.SawUnreadable();
                NoteSharer(host, sector);
            }

            ArrayPool<byte>.Shared.Return(area);
            return null;
        }

        private async ValueTask<AcquireOutcome?> WriteLeaderAsync()
        {
            var leader = steps.LeaderToWrite(lease.NowSeconds);
            if (await lease.WriteLeaderAsync(leader) is { } failure)
            {
                return await FailedAsync(failure);
            }

            steps = steps.LeaderWritten(leader);
            return null;
        }
    }
}
