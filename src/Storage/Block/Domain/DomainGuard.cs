namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Guards a domain with an LVM system ID, so that stock lvm2 on any host treats the volume group as foreign.</summary>
/// <remarks>
/// ovirt-spm accesses the metadata natively, under its fence, so no host needs to have that ID. The lists below were measured with lvm2
/// 2.03.16; see <c>LvmGuardTests</c>. <c>vgs</c> shows a guarded group only with <c>--foreign</c>, and oVirt does not find it.
/// </remarks>
static class DomainGuard
{
    const string Prefix = "ovirt-spm.";

    /// <summary>Volumes whose creation times are at most this far apart are assumed to come from one commit.</summary>
    static readonly TimeSpan SameCommitWindow = TimeSpan.FromSeconds(1);

    static readonly string[] Refused =
    [
        "lvcreate, lvremove, lvextend, lvreduce, lvresize, lvrename, lvconvert, lvchange (activation, too)",
        "vgchange (activation, too), vgremove, vgrename, vgextend, vgreduce, vgexport, vgsplit, vgmerge, vgimportclone, vgck --updatemetadata",
        "pvchange, pvresize, pvmove",
    ];

    static readonly string[] NotStopped =
    [
        "vgcfgrestore of a file, pvck --repair: overwrite the metadata of any group",
        "pvcreate -ff, pvremove -ff, wipefs, dd: overwrite the label",
        "any command on a host whose lvm.conf lists the id in local/extra_system_ids",
    ];

    public static string SystemIdOf(StorageDomain domain) => SystemIdOf(domain.Uuid);

    public static string SystemIdOf(Guid domain) => Prefix + domain;

    public static GuardReply Describe(StorageDomain domain, VolumeGroup group, bool changed = false)
    {
        var on = group.SystemId == SystemIdOf(domain);
        return new(
            group.Name, on, group.SystemId.Length == 0 ? null : group.SystemId, group.Flags.Contains("NOAUTOACTIVATE"),
            group.SystemId.Length == 0 ? [] : Refused, NotStopped, group.Seqno, changed);
    }

    /// <summary>Checks whether oVirt may use the domain. VDSM works through lvm2, so it would not find a guarded domain.</summary>
    /// <returns>The evidence, for an error message; null if the domain belongs to ovirt-spm alone.</returns>
    public static string? SharedWithOvirt(StorageDomain domain, VolumeGroup group)
    {
        if (domain.Description.Pool is { } pool)
        {
            return $"it is attached to the oVirt data center {pool}";
        }
        // ovirt-spm creates all special volumes in one commit. If `spm` is newer or missing, another program created the domain.
        return group.Find(SpecialVolumes.Spm.Name)?.CreationTime is { } ours && group.Find(SpecialVolumes.Metadata.Name)?.CreationTime is { } theirs
            && (ours - theirs).Duration() <= SameCommitWindow
            ? null : "oVirt created it";
    }
}
