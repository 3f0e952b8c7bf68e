using System.Globalization;
using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Node.Roles;

/// <summary>Builds the event that describes how the previous SPM's term ended.</summary>
static class FormerTerm
{
    /// <summary>
    /// The epoch of a new domain. A host that acquires this lease version releases it immediately and acquires a higher one (R22).
    /// </summary>
    const ulong EpochOfCreation = 1;

    /// <param name="before">The state of the lease before this host acquired it.</param>
    /// <param name="owner">The previous owner's display name.</param>
    /// <param name="silent">The time since its last observed renewal; null if unknown.</param>
    /// <param name="notice">The last handover notice received.</param>
    /// <returns>Null if no previous SPM is known.</returns>
    public static PoolEvent? Describe(LeaderView? before, string owner, TimeSpan? silent, HandOverNotice? notice, bool isDeposed = false)
    {
        if (before is not { IsReadable: true, OwnerId: > 0, LeaseVersion: > EpochOfCreation })
        {
            return null;
        }
        var why = notice is { Why: { Length: > 0 } reason } && notice.From == before.OwnerId && notice.Epoch == before.LeaseVersion
            ? $": {reason}" : "";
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
