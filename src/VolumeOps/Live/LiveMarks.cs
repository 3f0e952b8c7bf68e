namespace OvirtSpm.VolumeOps.Live;

/// <summary>G1: what follows from a mark, for the SPM and for hosts alike.</summary>
static class LiveMarks
{
    /// <summary>Reason of the refusal of a marked volume.</summary>
    public const string Busy = "OPERATION_OPEN";

    /// <exception cref="Refusal">It has a mark.</exception>
    public static VolumeInfo Unmarked(VolumeInfo volume, string what) => volume.Mark is not { } mark ? volume
        : throw new Refusal(RefusalCode.Conflict, $"volume {volume.Name} {what}: {Describe(mark)}.")
        {
            Reason = Busy, BlockedBy = [mark.Host],
        };

    public static string Describe(LiveMark mark) => mark switch
    {
        { Kind: LiveKind.Unknown } => "a newer version of this program is operating on it",
        { Host: 0 } => "its disk is being snapshotted or reverted to a snapshot. The SPM finishes this automatically",
        _ =>
            $"it is in use by task {mark.Task} of host id {mark.Host}, which has not finished. 'spm task show {mark.Task}' shows what " +
            "the task is waiting for. If that host is dead, 'spm host confirm-dead' lets the SPM finish the task",
    };

    /// <summary>The volumes that a guest may write for as long as the operation is open, the uppermost first.</summary>
    public static IReadOnlyList<VolumeInfo> Involved(VolumeInfo marked, IReadOnlyList<VolumeInfo> all)
    {
        var parent = all.Where(other => marked.Parent != Guid.Empty && other.Uuid == marked.Parent);
        return marked.Mark?.Kind switch
        {
            LiveKind.Overlay => [marked, .. parent],
            // Once the child names the parent, the disk can be activated again and is none of the operation's business.
            LiveKind.Commit when ImageChain.ChildrenOf(marked.Parent, all).Length == 1 => [.. ImageChain.ChildrenOf(marked.Uuid, all), marked, .. parent],
            _ => [marked],
        };
    }

    /// <summary>For a deletion, which is the way out where an operation cannot end.</summary>
    /// <exception cref="Refusal">It has a mark, and a guest may still run on its disk.</exception>
    public static async Task RefuseInWorkAsync(ImageWork work, VolumeInfo volume)
    {
        foreach (var other in volume.Mark is null ? [] : Involved(volume, work.Volumes))
        {
            if ((await work.UsersAsync(other)).Count > 0)
            {
                Unmarked(volume, "cannot be deleted");
            }
        }
    }

    /// <summary>oVirt knows no marks, and would start a guest on a volume that a verdict has replaced.</summary>
    public static void RefuseAny(IEnumerable<VolumeInfo> all, string what)
    {
        if (all.FirstOrDefault(volume => volume.Mark is not null) is { } marked)
        {
            throw Refusal.Conflict($"{what}: an operation on volume {marked.Name} has not finished. Start a node to finish it.");
        }
    }
}
