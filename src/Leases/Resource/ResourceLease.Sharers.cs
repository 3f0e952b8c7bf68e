using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

public sealed partial class ResourceLease
{
    /// <summary>Handles shared holders, which are recorded in a mode block beside their votes instead of in the leader record.</summary>
    /// <remarks>
    /// A sharer acquires the resource briefly, writes its mode block, and releases it (sanlock's SHORT_HOLD). A new owner's ballot
    /// therefore sees every existing shared hold, and none can be added while it is the owner.
    /// </remarks>
    private sealed partial class Attempt
    {
        private readonly SortedDictionary<int, ulong> sharers = [];
        private readonly Dictionary<(int HostId, ulong Generation), OwnerWatch> sharerWatches = [];

        /// <summary>The sharers not proven gone, whether any of them counts as renewing, and the time until all are proven dead.</summary>
        private sealed record Sharing(IReadOnlyList<int> HostIds, bool SeenAlive, TimeSpan Remaining);

        private void NoteSharer(int host, ReadOnlySpan<byte> sector)
        {
            if (host != keeper.HostId && ModeBlock.TryParse(sector, out var mode) == RecordError.None && mode.IsShared)
            {
                sharers[host] = mode.Generation;
            }
        }

        /// <summary>Avoids a ballot while the resource is shared: it would waste a version and briefly lock out other sharers.</summary>
        private async ValueTask<AcquireOutcome?> AwaitSharersAsync()
        {
            if (sharers.Count == 0)
            {
                return null;
            }

            var (sharing, failure) = await CheckSharersAsync();
            return failure is not null ? await FailedAsync(failure)
                : sharing is not null ? await SharedAsync(sharing)
                : null;
        }

        /// <summary>Reports the sharers or, if the options allow waiting, pauses and starts over.</summary>
        private async ValueTask<AcquireOutcome?> SharedAsync(Sharing sharing)
        {
            var mayWait = options.WaitForLiveOwner || (options.WaitForDeadOwner && !sharing.SeenAlive);
            if (!mayWait)
            {
                return await OwnedAsync(new AcquireOutcome.SharedByLiveHosts(sharing.HostIds));
            }

            await PauseAsync(sharing.Remaining < Poll ? sharing.Remaining : Poll);
            steps = steps.LeaderChanged();
            return null;
        }

        /// <summary>R19: a sharer counts as alive unless its host id was released, has a later generation, or is proven dead.</summary>
        /// <remarks>
        /// Each sharer's sector is read afresh. The host table may be 2 T + 0.5 s old, or eight times that for high host ids, and could
        /// show a newly joined sharer's host id as free.
        /// </remarks>
        /// <returns>The remaining sharers (null if all are gone), or an I/O error.</returns>
        private async ValueTask<(Sharing? Sharing, string? Failure)> CheckSharersAsync()
        {
            List<int> live = [];
            var (seenAlive, remaining) = (false, TimeSpan.Zero);
            foreach (var (host, hostGeneration) in sharers)
            {
                if (!sharerWatches.TryGetValue((host, hostGeneration), out var watched))
                {
                    sharerWatches[(host, hostGeneration)] = watched = Watch(host, hostGeneration);
                }

                var askedAt = lease.clock.Now;
                var (error, record, failure) = await keeper.ReadHostAsync(host);
                if (failure is not null)
                {
                    return (null, failure);
                }

                // A host with an invalid sector counts as alive.
                if (error is not RecordError.None || record is null)
                {
                    live.Add(host);
                    seenAlive = true;
                }
                else if (!watched.IsGone(record, askedAt, lease.clock.Now))
                {
                    live.Add(host);
                    seenAlive |= watched.SeenAlive && !watched.IsOverdue;
                    remaining = watched.Remaining > remaining ? watched.Remaining : remaining;
                }
            }

            return (live.Count == 0 ? null : new Sharing(live, seenAlive, remaining), null);
        }

        private OwnerWatch Watch(int host, ulong hostGeneration) =>
            new(host, hostGeneration, keeper.Timing, keeper.WatchdogTimeoutOf, keeper.Hosts.Observation(host));
    }
}
