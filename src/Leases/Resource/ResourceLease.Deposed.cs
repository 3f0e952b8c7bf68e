using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

/// <summary>What has become of an owner that was deposed.</summary>
public enum DeposedOwner
{
    /// <summary>The deposed owner may still have writes in flight.</summary>
    MayWrite,

    /// <summary>The deposed owner has released its grant.</summary>
    Resigned,

    /// <summary>The deposed owner has left the lockspace, has rejoined it, or is proven dead.</summary>
    Gone,
}

/// <summary>R37: grants that may be taken from a live owner (<see cref="AcquireOptions.Depose"/>).</summary>
public sealed partial class ResourceLease
{
    private (int Host, ulong Generation, OwnerWatch Watch)? deposed;

    /// <summary>A grant that could be deposed has not been released yet, so a successor may be waiting for that.</summary>
    public bool OwesResignation => Volatile.Read(ref held) is { MayBeDeposed: true };

    /// <summary>Lets another host take the current grant. If one has, the release is recorded only in this host's vote.</summary>
    public void AllowDeposing() => Volatile.Write(ref held, held is { } ours ? ours with { MayBeDeposed = true } : null);

    /// <summary>
    /// Checks whether a deposed owner can still write. Calls must not overlap each other, but may overlap other calls on this lease.
    /// </summary>
    public async ValueTask<DeposedOwner> CheckDeposedAsync(int host, ulong generation, ulong version)
    {
        if (deposed is not { } known || (known.Host, known.Generation) != (host, generation))
        {
            deposed = known =
                (host, generation, new OwnerWatch(
                    host, generation, keeper.Timing, keeper.WatchdogTimeoutOf, keeper.Hosts.Observation(host)));
        }

        var askedAt = clock.Now;
        if (await keeper.ReadHostAsync(host) is (RecordError.None, { } record, _) && known.Watch.IsGone(record, askedAt, clock.Now))
        {
            return DeposedOwner.Gone;
        }

        // R8: a host releases its vote, or votes again, only after all writes under its grant have completed.
        var sector = new byte[geometry.SectorSize];
        return await io.ReadAsync(offset + geometry.VoteOffset(host), sector, keeper.Timing.IoTimeout) is null
            && BallotBlock.TryParse(sector, host, geometry.MaxHosts, out var vote) == RecordError.None
            && (vote.LeaseVersion > version || (vote.LeaseVersion == version && vote.IsReleased))
            ? DeposedOwner.Resigned : DeposedOwner.MayWrite;
    }
}
