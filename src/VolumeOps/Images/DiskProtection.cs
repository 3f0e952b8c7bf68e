using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Sets and enforces the <see cref="ProtectionLabel"/>.</summary>
static class DiskProtection
{
    const string What = "cannot be protected";

    public static Refusal Refuse(string? alias, string volume, string what) => Refusal.Conflict(
        $"disk '{alias ?? volume}' {what}: it is protected. To allow that, run 'spm disk unprotect {volume}'.").Because("PROTECTED");

    /// <summary>The check is conclusive only while the volume is locked.</summary>
    /// <remarks>The original of a completed move, and an unfinished copy, still have the label but are not the disk.</remarks>
    public static void Check(VolumeInfo volume, string what)
    {
        if (volume.Slot.IsProtected() && volume.Tags is { Initializing: false, Removal: RemovalMark.None })
        {
            throw Refuse(volume.Alias, volume.Name, what);
        }
    }

    public static async Task RequireReleaseAsync(IControlArea area) => Releases.RequireProtection(
        (await new HostRecordStore(area).ReadAllAsync()).Where(pair => pair.Newest is { Url.Length: > 0 })
            .Select(pair => (pair.Newest!.Name, (string?)pair.Newest.Build)), $"the disk {What}");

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
        work.Fenced(volume.Name);
        return volume;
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
