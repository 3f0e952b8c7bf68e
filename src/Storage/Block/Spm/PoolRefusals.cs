using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Converts unsuccessful pool results into errors for the caller.</summary>
static class PoolRefusals
{
    /// <param name="what">What was not done, e.g. "volume X was not extended".</param>
    public static Refusal Of(PoolResult result, string what, VolumeGroup group) => result switch
    {
        PoolResult.Refused { Edit: EditOutcome.NoSpace { KeptExtents: > 0 } none } => Refusal.NoSpace(
            $"{what}: {SizeText.Format(none.NeededExtents * group.ExtentSizeBytes)} are needed, and of the " +
            $"{SizeText.Format((none.FreeExtents + none.KeptExtents) * group.ExtentSizeBytes)} free, " +
            $"{SizeText.Format(none.KeptExtents * group.ExtentSizeBytes)} are reserved for running guests{Elsewhere(none, group)}. " +
            $"Delete volumes, add a device, or {MaintenanceSpace.LowerReserve(SpaceTags.Parse(group.Tags))}."),
        PoolResult.Refused { Edit: EditOutcome.NoSpace none } => Refusal.NoSpace(
            $"{what}: the pool is full. {SizeText.Format(none.NeededExtents * group.ExtentSizeBytes)} are needed, " +
            $"{SizeText.Format(none.FreeExtents * group.ExtentSizeBytes)} are free{Elsewhere(none, group)}. Delete volumes or add a device."),
        PoolResult.Refused { Edit: EditOutcome.MetadataFull full } => Refusal.NoSpace(
            $"{what}: the domain's LVM metadata has no room for this change. Its limit is {SizeText.Format(full.LimitBytes)}" +
            $"{(full.IsReserved ? ", and the last 1% is reserved for running guests" : "")}. {MetadataSize.Remedy}."),
        PoolResult.Refused { Edit: EditOutcome.Exists exists } => Refusal.Conflict($"{what}: volume {exists.Name} already exists."),
        PoolResult.Refused { Edit: EditOutcome.NotFound missing } => Refusal.NotFound($"{what}: {missing.Name} no longer exists."),
        PoolResult.Refused { Edit: EditOutcome.Refused refused } => Refusal.Conflict($"{what}: {refused.Reason}"),
        PoolResult.NotIssued not => Refusal.NotLeader($"{what}: {not.Why}. Nothing was written; send the request to the current SPM."),
        PoolResult.Unknown unknown => Refusal.Unknown($"{what}, but the change may still take effect: {unknown.Why}. It is safe to retry."),
        _ => throw new InvalidOperationException($"{result} is no refusal"),
    };

    /// <summary>
    /// Describes the free space that cannot be allocated because this host or the requesting host does not see its device.
    /// </summary>
    static string Elsewhere(EditOutcome.NoSpace none, VolumeGroup group) =>
        group.PhysicalVolumes.Length > 1 && group.FreeExtents - none.FreeExtents - none.KeptExtents is > 0 and var more
            ? $"; another {SizeText.Format(more * group.ExtentSizeBytes)} are on devices that this host cannot see, and cannot be used"
            : "";
}
