using System.Globalization;
using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Node.Roles;

/// <summary>What the pool's history says of the SPM before this one. Pure.</summary>
static class FormerTerm
{
    /// <summary>A domain is made with this one: whoever gets the lease in the same version gives it back at once and takes a higher one (R22).</summary>
    const ulong EpochOfCreation = 1;

    /// <param name="before">The last look at the lease before it was taken.</param>
    /// <param name="owner">What its owner is called.</param>
    /// <param name="silent">Since that one was last seen to renew; null when that is not known.</param>
    /// <param name="heard">The last notice of a hand-over.</param>
    /// <returns>Null when there was none.</returns>
    public static PoolEvent? Describe(LeaderView? before, string owner, TimeSpan? silent, HandOverNotice? heard, bool isDeposed = false)
    {
        if (before is not { IsReadable: true, OwnerId: > 0, LeaseVersion: > EpochOfCreation })
        {
            return null;
        }
        var why = heard is { Why: { Length: > 0 } told } && heard.From == before.OwnerId && heard.Epoch == before.LeaseVersion ? $": {told}" : "";
        var how = before.IsFree ? $"released the role{why}"
            : isDeposed ? "was deposed because it had stopped renewing its host id"
            : silent is { } time ? string.Create(CultureInfo.InvariantCulture,
                $"stopped without releasing the role; it was last seen alive {time.TotalSeconds:0.0} s earlier")
            : "stopped without releasing the role";
        return PoolEvent.Of(EventKind.TookOver, $"{owner}, SPM with epoch {before.LeaseVersion}, {how}") with
        {
            Epoch = before.LeaseVersion, Seconds = before.IsFree || isDeposed ? null
                : silent is { } last ? Math.Round(last.TotalSeconds, 1) : null,
        };
    }
}
