namespace OvirtSpm.VolumeOps.Images;

/// <summary>Sets and enforces the <see cref="ProtectionLabel"/>.</summary>
static class DiskProtection
{
    const string What = "cannot be protected";

    public static Refusal Refuse(string? alias, string volume, string what) => Refusal.Conflict(
        $"disk '{alias ?? volume}' {what}: it is protected. To allow that, run "
            + $"'spm disk unprotect {Shell.Name(volume)}'.").Because("PROTECTED");

    /// <summary>Refuses if the volume's disk is protected by any of its layers.</summary>
    /// <remarks>The original of a completed move, and an unfinished copy, still have the label but are not the disk.</remarks>
    public static void Check(VolumeInfo volume, DiskMap disks, string what)
    {
        if (volume.Tags is { Initializing: false, Removal: RemovalMark.None } && disks.ProtectorsOf(volume) is not [])
        {
            throw Refuse(volume.Alias, volume.Name, what);
        }
    }

    /// <summary>Checks one layer, which the caller has locked. The disk may have been protected since the request was admitted.</summary>
    public static void Check(VolumeInfo volume, string what) => Check(volume, DiskMap.Of([volume]), what);

    /// <remarks>The label can be removed in any state, so that it never keeps an operator from cleaning up.</remarks>
    public static async Task<VolumeInfo> SetAsync(ImageWork work, VolumeInfo volume, VolumeChange.Protect change)
    {
        using var locked = work.Locks.Take([volume.Uuid]);
        volume = ImageWork.Expect(work.Find(volume.Name), change.ExpectedGeneration);
        if (volume.Slot.IsProtected() != change.On)
        {
            if (change.On)
            {
                RequireIdleTop(work, volume);
            }
            volume = await work.WriteSlotAsync(volume, slot => ImageWork.Raise(slot.WithProtection(change.On), change.ExpectedGeneration));
        }
        if (!change.On)
        {
            await UnprotectParentsAsync(work, volume);
        }
        work.Fenced(volume.Name);
        return volume;
    }

    /// <summary>An earlier release may have put an overlay on a protected volume, whose label then protects the whole disk.</summary>
    static async Task UnprotectParentsAsync(ImageWork work, VolumeInfo volume)
    {
        foreach (var parent in DiskMap.Of(work.Volumes).ProtectorsOf(volume).Where(layer => layer.Uuid != volume.Uuid))
        {
            using var locked = work.Locks.Take([parent.Uuid]);
            await work.WriteSlotAsync(parent, slot => slot.WithProtection(false));
        }
    }

    /// <summary>An operation in progress may already have copied the description, and would lose the label.</summary>
    static void RequireIdleTop(ImageWork work, VolumeInfo volume)
    {
        if (ImageWork.Usable(volume, What).Slot!.Role != VolumeRole.Shared)
        {
            SnapshotList.Top(volume, work.Volumes, What);
        }
        if (work.IsInUse(volume) || work.Volumes.Any(other => other.Mark is { Kind: LiveKind.Revert } mark && mark.Text == volume.Name))
        {
            throw Refusal.Conflict($"volume {volume.Name} {What} while another operation on it is incomplete. Try again later.");
        }
        ImageWork.RefuseOverfull(volume, What, slot => slot.WithProtection(true).Longest());
    }
}
