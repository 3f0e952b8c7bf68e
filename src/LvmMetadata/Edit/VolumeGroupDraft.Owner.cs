using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>The draft's edits of the system ID, which restricts access by stock lvm2.</summary>
public sealed partial class VolumeGroupDraft
{
    private GroupOwner owner;

    /// <summary>The system ID with the draft's changes; empty if any host may use the group.</summary>
    public string SystemId => owner.SystemId;

    /// <summary>
    /// Sets the system ID and, as lvm2 does, changes WRITE to WRITE_LOCKED in the group and every volume. An empty ID reverses both.
    /// Returns AlreadyThere if nothing changes.
    /// </summary>
    public EditOutcome SetSystemId(string systemId)
    {
        if ((From.WriteRefusal ?? (systemId.Length == 0 ? null : SystemIdProblem(systemId))) is { } problem)
        {
            return new EditOutcome.Refused(problem);
        }
        var next = owner.WithSystemId(systemId);
        var changed = next != owner;
        owner = next;
        foreach (var volume in From.LogicalVolumes.Where(volume => !changes.ContainsKey(volume.Text.Ordinal)).Concat(changes.Values.OfType<LogicalVolume>()).ToList())
        {
            if (LogicalVolumeEdit.WithWriteLocked(volume, next.IsLocked) is var updated && updated != volume)
            {
                changed = true;
                Put(volume, updated);
            }
        }
        return changed ? new EditOutcome.Done(0) : new EditOutcome.AlreadyThere(0);
    }

    /// <summary>Validates a system ID. lvm2 silently drops invalid characters, after which the ID would not match.</summary>
    private static string? SystemIdProblem(string systemId) =>
        systemId.StartsWith("localhost", StringComparison.Ordinal) ? "lvm2 does not accept a system id that begins with localhost"
        : GroupRules.NameProblem(systemId);
}
