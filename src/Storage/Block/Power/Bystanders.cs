using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Block.Power;

/// <summary>R64, R65: the other members must be well, because hosts that fall silent together have a common cause.</summary>
static class Bystanders
{
    /// <summary>The members that must renew on time. Those that are off or fenced need not, nor those that were dead before.</summary>
    /// <param name="silentSince">The last renewal of the host that has fallen silent.</param>
    public static IEnumerable<HostView> Of(int host, TimeSpan silentSince, PoolDomain domain, Membership membership, OffWatch? watch)
    {
        foreach (var other in membership.Keeper!.Hosts.Snapshot())
        {
            if (other.Id == host || !IsOtherMember(other, membership) || watch?.IsOff(other.Id) == true)
            {
                continue;
            }
            var wasDead = other.State == HostState.Dead && silentSince - other.Since > membership.Timing.HostDead;
            var isFenced = membership.RecordOf(other.Id, other.Generation) is { } record && FencedBoot.Covers(domain.Latest.Tags, record);
            if (!wasDead && !isFenced)
            {
                yield return other;
            }
        }
    }

    public static bool IsOtherMember(HostView view, Membership membership) =>
        view.Id < OfflineHostIds.First && view.State != HostState.Free && view.Id != membership.Identity.HostId;
}
