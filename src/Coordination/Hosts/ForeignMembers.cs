namespace OvirtSpm.Coordination.Hosts;

/// <summary>Finds the hosts of other programs in the table of host ids.</summary>
static class ForeignMembers
{
    /// <summary>R23: the hosts that may be alive and have no ovirt-spm record. VDSM may be SPM on one of them.</summary>
    /// <remarks>
    /// An ovirt-spm node writes its record after joining. Until then, or if it died while joining, its lease name identifies it.
    /// </remarks>
    public static IReadOnlyList<int> ForeignHosts(this Membership membership)
    {
        // Allocate lazily: this runs at every poll of the lease, and the result is almost always empty.
        List<int>? strangers = null;
        foreach (var host in membership.Keeper!.Hosts.Snapshot())
        {
            if (host.Id != membership.Identity.HostId && host.State is HostState.Live or HostState.Unknown
                && membership.RecordOf(host.Id, host.Generation) is null && !HostIdentity.IsLeaseName(host.Name))
            {
                (strangers ??= []).Add(host.Id);
            }
        }
        return strangers ?? (IReadOnlyList<int>)[];
    }
}
