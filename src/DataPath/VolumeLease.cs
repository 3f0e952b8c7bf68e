using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Leases.Resource;

namespace OvirtSpm.DataPath;

/// <summary>The lease of an exclusively active volume. It is stored at oVirt's location, and held under this node's host id.</summary>
/// <remarks>
/// The lease protects the volume's data as the SPM lease protects the metadata: every write checks a fence that closes T/2 before the
/// deadline, and the kill timer and the watchdog stay armed until the fence is closed and all writes have completed (R21, R25). Other
/// volumes stay writable when the host id is lost (R12). This one does not, because after the deadline its lease may pass to sanlock, which
/// ignores activation maps. Acquire and release the lease only while the activation map lists the volume. Otherwise its slot, which
/// determines the lease's location, may be reassigned at any time (R10).
/// </remarks>
sealed class VolumeLease
{
    readonly ResourceLease lease;
    readonly PoolFence fence;
    readonly Membership membership;
    readonly TimeProvider clock;

    VolumeLease(ResourceLease lease, PoolFence fence, Membership membership, TimeProvider clock) =>
        (this.lease, this.fence, this.membership, this.clock) = (lease, fence, membership, clock);

    /// <exception cref="Refusal">Another host holds the lease, or it cannot be acquired.</exception>
    public static async Task<VolumeLease> AcquireAsync(
        IControlArea domain, Membership membership, VolumeInfo volume, int slot, TimeProvider clock)
    {
        var lease = membership.LeaseAt(domain.Leases, SlotGeometry.LeaseOffsetBytes(slot), volume.Name);
        var outcome = await lease.AcquireAsync(new AcquireOptions(), CancellationToken.None);
        if (outcome is AcquireOutcome.Unknown)
        {
            // R27: a second attempt resolves an unknown outcome. A host that owned the lease unknowingly would lock out all others.
            outcome = await lease.AcquireAsync(new AcquireOptions(), CancellationToken.None);
        }
        if (outcome is not AcquireOutcome.Acquired { LeaseVersion: var version })
        {
            throw NotTaken(volume, outcome, membership);
        }
        var fence = new PoolFence(version, margin => lease.MayWrite(version, margin), membership.Timing.IoTimeout / 2, clock);
        var taken = new VolumeLease(lease, fence, membership, clock);
        if (membership.Guard.Begin(fence, () => membership.Keeper!.Deadline.ExpiresAt) is { } unguarded)
        {
            await taken.ReleaseAsync();
            throw Refusal.Unavailable($"cannot activate volume {volume.Name} exclusively: {unguarded}");
        }
        return taken;
    }

    /// <summary>Whether the previous node process on this host exited without releasing the lease.</summary>
    /// <remarks>
    /// The only record is this host's vote on the LUN. After <c>kill -9</c>, the node must not serve the volume again without the lease.
    /// </remarks>
    /// <returns>Null if the vote sector is corrupt.</returns>
    /// <exception cref="IOException">The vote sector cannot be read.</exception>
    public static async Task<bool?> WasHeldAsync(IControlArea domain, int slot, int hostId)
    {
        var sector = new byte[domain.SectorSize];
        await domain.Leases.ReadAsync(SlotGeometry.LeaseOffsetBytes(slot) + domain.Geometry.VoteOffset(hostId), sector);
        return BallotBlock.TryParse(sector, out var vote) != RecordError.None ? null : vote.Value.HostId == (ulong)hostId && !vote.IsReleased;
    }

    /// <summary>Checks the fence and issues the write in one step. Returns null if the fence is closed.</summary>
    public ValueTask? Issue(Func<ValueTask> write) => fence.Issue(write);

    /// <summary>
    /// Completes when the fence stops admitting writes, because the deadline is near or <see cref="EndAsync"/> was called.
    /// </summary>
    public async Task LapsedAsync()
    {
        while (fence.MayWrite())
        {
            await Pause.ForAsync(membership.Timing.IoTimeout / 8, clock, CancellationToken.None);
        }
        // Close the fence for good, so that a late renewal cannot admit some of the guest's writes after others have failed.
        fence.Close("the host id lease expired");
    }

    /// <summary>Closes the fence, and stops guarding it with the kill timer and the watchdog once all writes have completed.</summary>
    public Task EndAsync(Func<Task> writesReturned) => membership.Guard.EndAsync(fence, writesReturned);

    /// <summary>Releases the lease. All writes must have completed (R8), and the activation map must still list the volume.</summary>
    /// <returns>Why the release must be retried; null if the lease is released or has been lost.</returns>
    public async Task<string?> ReleaseAsync()
    {
        await EndAsync(() => Task.CompletedTask);
        return await lease.ReleaseAsync() switch
        {
            ReleaseOutcome.WriteOutstanding why => why.Text,
            ReleaseOutcome.IoFailed why => why.Text,
            _ => null,
        };
    }

    static Refusal NotTaken(VolumeInfo volume, AcquireOutcome outcome, Membership membership)
    {
        string Held(int id, ulong generation, string? name) =>
            $"the lease of volume {volume.Name} is held by {KnownHost.Label(id, membership.RecordOf(id, generation)?.Name ?? name)}";
        return outcome switch
        {
            AcquireOutcome.OwnedByLiveHost live =>
                Refusal.Conflict($"{Held(live.OwnerId, live.Generation, live.Name)}. {Advice.FreeVolume}"),
            AcquireOutcome.OwnerMayLive maybe => Refusal.Conflict(
                $"{Held(maybe.OwnerId, maybe.Generation, maybe.Name)}, which has not renewed its host id; "
                    + $"try again in {maybe.Remaining.TotalSeconds:0} s, when it can be confirmed dead."),
            AcquireOutcome.SharedByLiveHosts shared => Refusal.Conflict($"the lease of volume {volume.Name} is shared by host ids {string.Join(", ", shared.HostIds)}."),
            AcquireOutcome.Refused refused => Refusal.Damaged($"the lease of volume {volume.Name} cannot be acquired: {refused.Text}"),
            AcquireOutcome.LostHostId lost => Refusal.Unavailable(lost.Text),
            AcquireOutcome.IoFailed failed => Refusal.Unavailable(failed.Text),
            AcquireOutcome.Unknown unknown => Refusal.Unavailable($"{unknown.Text}; try again"),
            _ => Refusal.Unavailable($"other hosts are competing for the lease of volume {volume.Name}; try again."),
        };
    }
}
