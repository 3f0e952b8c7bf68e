namespace OvirtSpm.VolumeOps.Live;

/// <summary>G1: the restrictions that a mark puts on a volume. Both the SPM and the other hosts apply them.</summary>
static class LiveMarks
{
    /// <summary>The reason code with which a marked volume is refused.</summary>
    public const string Busy = "OPERATION_OPEN";

    /// <exception cref="Refusal">The volume is marked.</exception>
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
            "the task is waiting for. If that host has failed, 'spm host fence' or 'spm host confirm-dead' lets the SPM finish it",
    };

    /// <summary>A volume of these images whose operation is not over. In a directory, its deletion removes the mark first.</summary>
    /// <param name="former">What the caller's previous reading has found.</param>
    public static VolumeInfo? FindOpen(IReadOnlyList<VolumeInfo> all, List<Guid> images, VolumeInfo? former) =>
        all.FirstOrDefault(volume => volume.Mark is not null && images.Contains(volume.Slot!.Image))
        ?? all.FirstOrDefault(volume => volume.Slot is null && volume.Uuid == former?.Uuid);

    /// <summary>The volumes that a guest may write for as long as the operation is open, the uppermost first.</summary>
    public static IReadOnlyList<VolumeInfo> Involved(VolumeInfo marked, IReadOnlyList<VolumeInfo> all)
    {
        var parent = all.Where(other => marked.Parent != Guid.Empty && other.Uuid == marked.Parent);
        return marked.Mark?.Kind switch
        {
            LiveKind.Overlay => [marked, .. parent],
            // Once the child is relinked to the parent, the disk can be activated again, and only the marked volume remains involved.
            LiveKind.Commit when ImageChain.ChildrenOf(marked.Parent, all).Length == 1 => [.. ImageChain.ChildrenOf(marked.Uuid, all), marked, .. parent],
            _ => [marked],
        };
    }

    /// <summary>
    /// The check for a deletion. An unused marked volume may be deleted, which is the way out of an operation that cannot finish.
    /// </summary>
    /// <exception cref="Refusal">The volume is marked, and a guest may still be using its disk.</exception>
    public static async Task RefuseIfInUseAsync(ImageWork work, VolumeInfo volume)
    {
        foreach (var other in volume.Mark is null ? [] : Involved(volume, work.Volumes))
        {
            if ((await work.UsersAsync(other)).Count > 0)
            {
                Unmarked(volume, "cannot be deleted");
            }
        }
    }

    /// <summary>
    /// Refuses if any volume is marked. oVirt ignores marks, and could start a guest on a volume that a commit decision has superseded.
    /// </summary>
    public static void RefuseAny(IEnumerable<VolumeInfo> all, string what)
    {
        if (all.FirstOrDefault(volume => volume.Mark is not null) is { } marked)
        {
            throw Refusal.Conflict($"{what}: an operation on volume {marked.Name} has not finished. Start a node to finish it.");
        }
    }
}
