using System.Collections.Immutable;
using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>A volume group's system ID, which restricts lvm2's access, and the status flags that go with it.</summary>
/// <param name="SystemId">Empty if any host may use the group.</param>
internal readonly record struct GroupOwner(string SystemId, ImmutableArray<string> Status, ImmutableArray<string> Flags)
{
    private const string NoAutoActivation = "NOAUTOACTIVATE";

    public bool IsLocked => Flags.Contains(WriteLock.Locked);

    public static GroupOwner Of(VolumeGroup group) => new(group.SystemId, group.Status, group.Flags);

    /// <summary>Sets or clears the system ID. Setting one also disables autoactivation; clearing it does not enable that again.</summary>
    public GroupOwner WithSystemId(string systemId)
    {
        var (status, flags) = WriteLock.Of(Status, Flags, systemId.Length > 0);
        return new(systemId, status, systemId.Length == 0 || flags.Contains(NoAutoActivation) ? flags : flags.Add(NoAutoActivation));
    }
}
