using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

public sealed partial class ResourceLease
{
    /// <summary>Concludes an attempt: validates the grant, or retracts our proposal.</summary>
    private sealed partial class Attempt
    {
        private async ValueTask<AcquireOutcome?> EndedAsync()
        {
            switch (steps.End)
            {
                case AcquireEnd.Ours:
                    return await GrantAsync();
                case AcquireEnd.OwnedByOther when options.WaitForDeadOwner || options.WaitForLiveOwner:
                    Begin();
                    return null;
                case AcquireEnd.OwnedByOther:
                    var owner = (int)steps.Leader!.OwnerId;
                    return new AcquireOutcome.OwnedByLiveHost(owner, steps.Leader.OwnerGeneration, keeper.Hosts.Find(owner)?.Name);
                case AcquireEnd.UnreadableVote:
                    return await RefusedAfterRetractAsync(badVote, lease.geometry.VoteOffset(steps.Round.BadHost));
                case AcquireEnd.OwnVoteChanged:
                    return Refused(RecordError.WrongOwner, lease.geometry.VoteOffset(keeper.HostId));
                default:
                    return await RetractAsync() is { } failure ? Unknown(failure)
                        : mayOwn ? Unknown("other hosts won the ballots, but the lease recorded this host as its owner")
                        : new AcquireOutcome.Contended($"other hosts won {options.MaxBallots} ballots for '{lease.resource}'; try again");
            }
        }

        private async ValueTask<AcquireOutcome?> GrantAsync()
        {
            // R1: check the deadline after the last read or write of the leader record. I/O that completed too late grants nothing.
            if (!Alive())
            {
                return Lost();
            }

            var mine = new Holding(steps.Leader!, steps.OwnVote, generation);
            var (sharing, failure) = sharers.Count == 0 ? (null, null) : await CheckSharersAsync();
            if (sharing is not null || failure is not null)
            {
                // Mark it as being released from the start, so that HeldVersion never reports this grant.
                Volatile.Write(ref lease.held, mine with { IsReleasing = true });
                if (await lease.ReleaseInsideAsync() is not ReleaseOutcome.Released)
                {
                    return Unknown("other hosts hold it in shared mode, and this host could not release its own hold");
                }

                Begin();
                mayOwn = false;
                return failure is not null ? new AcquireOutcome.IoFailed(
                    $"acquiring '{lease.resource}': {failure}") : await SharedAsync(sharing!);
            }

            if (!Alive())
            {
                return Lost();
            }

            if (mine.Leader.LeaseVersion > Math.Max(options.MinimumVersion, lease.retracted))
            {
                Volatile.Write(ref lease.held, mine);
                return new AcquireOutcome.Acquired(mine.Leader.LeaseVersion);
            }

            // R22: we own the lease, but in a version that was used before or that we once retracted. Only an owner may skip versions, so
            // acquire it again as the owner.
            Begin();
            mayOwn = true;
            return null;
        }

        /// <summary>Handles a failed or timed-out I/O. Returns null to retry.</summary>
        private async ValueTask<AcquireOutcome?> FailedAsync(string failure)
        {
            if (!Alive())
            {
                return Lost();
            }

            var judging = steps.Phase is AcquirePhase.ReadAll or AcquirePhase.JudgeOwner;
            var after = judging ? steps : steps.Failed();
            if (!after.ProposalIsOut)
            {
                return mayOwn ? Unknown(failure) : new AcquireOutcome.IoFailed($"acquiring '{lease.resource}': {failure}");
            }

            // Our proposal may be on disk, and rivals may commit it. Only the leader record or another ballot can settle the outcome.
            if (judging || after.Phase == AcquirePhase.Ended)
            {
                return Unknown(failure);
            }

            steps = after;
            return null;
        }

        private async ValueTask PauseAsync(TimeSpan time)
        {
            try
            {
                await lease.clock.WaitAsync(time, stop);
            }
            catch (OperationCanceledException)
            {
                // RunAsync checks the token between ballots, where it is safe to stop.
            }
        }

        /// <summary>
        /// Marks our vote as released if a rival could still commit its proposal, so that no host waits for an unwitting owner.
        /// </summary>
        private async ValueTask<string?> RetractAsync()
        {
            if (!steps.ProposalIsOut)
            {
                return null;
            }

            return Alive() ? await lease.WriteReleasedAsync(steps.OwnVote) : "this host's deadline passed";
        }

        private async ValueTask<AcquireOutcome> OwnedAsync(AcquireOutcome outcome) => await RetractAsync() is { } failure ? Unknown(failure) : outcome;

        private async ValueTask<AcquireOutcome> RefusedAfterRetractAsync(RecordError error, long offset) =>
            await RetractAsync() is { } failure ? Unknown(failure) : Refused(error, offset);

        private AcquireOutcome.Refused Refused(RecordError error, long offset) => new(error, offset,
            $"resource '{lease.resource}' of lockspace '{keeper.Lockspace}', byte {offset} of its area: {error.Explain()}");

        private AcquireOutcome.Unknown Unknown(string failure) => new(
            $"it is unknown whether this host holds '{lease.resource}': {failure}; acquire it again to find out");

        private AcquireOutcome.LostHostId Lost() => new(
            $"host id {keeper.HostId} generation {generation} no longer belongs to this host; no lease was granted");
    }
}
