using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

/// <summary>The result of an attempt to acquire a resource.</summary>
public abstract record AcquireOutcome
{
    private AcquireOutcome()
    {
    }

    /// <summary>A description for use inside messages.</summary>
    public sealed override string ToString() => this switch
    {
        Acquired => "it is held",
        OwnedByLiveHost live => $"host id {live.OwnerId} holds it",
        OwnerMayLive maybe =>
            $"host id {maybe.OwnerId} held it last, and will be proven dead in at most {maybe.Remaining.TotalSeconds:0} s",
        SharedByLiveHosts shared => $"hosts share it: {string.Join(", ", shared.HostIds)}",
        Refused refused => $"{refused.Text} (byte {refused.SectorOffsetBytes} of its area)",
        LostHostId lost => lost.Text,
        Contended contended => contended.Text,
        IoFailed failed => failed.Text,
        Unknown unknown => unknown.Text,
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    /// <summary>The resource is ours, in this version, for as long as our host id is.</summary>
    public sealed record Acquired(ulong LeaseVersion) : AcquireOutcome;

    /// <param name="Name">The owner's unique host name, when its sector could be read.</param>
    public sealed record OwnedByLiveHost(int OwnerId, ulong Generation, string? Name) : AcquireOutcome;

    /// <summary>The owner has not been seen to renew recently, but is not yet proven dead.</summary>
    /// <param name="Remaining">The time until it is proven dead, unless it renews.</param>
    public sealed record OwnerMayLive(int OwnerId, ulong Generation, string? Name, TimeSpan Remaining) : AcquireOutcome;

    /// <summary>Other hosts hold the resource in shared mode.</summary>
    public sealed record SharedByLiveHosts(IReadOnlyList<int> HostIds) : AcquireOutcome;

    /// <summary>A sector that the attempt depends on is invalid or unsupported.</summary>
    /// <param name="SectorOffsetBytes">The offset of that sector in the resource, or in the lockspace if it is the owner's host id.</param>
    public sealed record Refused(RecordError Error, long SectorOffsetBytes, string Text) : AcquireOutcome;

    /// <summary>Our host id was lost during the attempt; nothing was granted.</summary>
    public sealed record LostHostId(string Text) : AcquireOutcome;

    /// <summary>Rivals kept outvoting us; try again after a pause.</summary>
    public sealed record Contended(string Text) : AcquireOutcome;

    /// <summary>I/O failed before anything could have made this host the owner.</summary>
    public sealed record IoFailed(string Text) : AcquireOutcome;

    /// <summary>
    /// The attempt failed after our proposal was issued, or while the leader record named us. This host may be or become the owner; acquire
    /// again to find out.
    /// </summary>
    public sealed record Unknown(string Text) : AcquireOutcome;
}
