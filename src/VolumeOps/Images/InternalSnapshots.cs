namespace OvirtSpm.VolumeOps.Images;

/// <summary>R63: refuses an operation that would lose the snapshots inside a qcow2 image, unless the caller has confirmed that.</summary>
/// <remarks>Call it before the operation's first change. Recovery does not call it, because it completes what was admitted.</remarks>
/// <param name="Read">Reads the names from the image of a thin volume.</param>
sealed record InternalSnapshots(Func<VolumeInfo, Task<IReadOnlyList<string>>> Read, bool IsConfirmed = false)
{
    public const string Reason = "INTERNAL_SNAPSHOTS", Option = "--drop-internal-snapshots";

    /// <summary>The command that confirms the loss; null if the user repeats the same command with the option.</summary>
    public string? Command { get; init; }

    public static InternalSnapshots Of(ImageWork work, IVolumeImager imager, bool? isConfirmed) =>
        new(volume => imager.InternalSnapshotsAsync(work.Layer(volume)), isConfirmed == true);

    /// <summary>A clone or a drain also deletes snapshots, and has no option to confirm with.</summary>
    public static string DeletionCommand(VolumeInfo top, string snapshot, bool pulls) =>
        $"spm snapshot delete {Shell.Word(top.Name)} {Shell.Word(snapshot)}{(pulls ? " --pull" : "")} {Option}";

    /// <param name="what">What is not done, such as "the disk was not moved".</param>
    /// <param name="alternative">A sentence on how to keep the snapshots.</param>
    public static void RefuseLoss(IEnumerable<InternalSnapshotsReply> lost, string what, string? alternative = null, string? command = null)
    {
        var lists = lost.Select(layer => $"{Quoted(layer.Names)} in volume {layer.Volume}").ToList();
        if (lists.Count == 0)
        {
            return;
        }
        var confirmation = command is null ? $"repeat the command with {Option}" : $"run '{command}'";
        throw Refusal.Conflict($"{what}: that would drop the internal snapshots {string.Join(", and ", lists)}. "
            + $"{(alternative is null ? "" : $"{alternative} ")}To drop them, {confirmation}.").Because(Reason);
    }

    /// <returns>The volumes that have internal snapshots.</returns>
    public async Task<IReadOnlyList<InternalSnapshotsReply>> FindAsync(IEnumerable<VolumeInfo> volumes)
    {
        List<InternalSnapshotsReply> found = [];
        foreach (var volume in volumes.Where(volume => volume.Slot?.Format == VolumeFormat.Cow))
        {
            if (await Read(volume) is [_, ..] names)
            {
                found.Add(new(volume.Name, names));
            }
        }
        return found;
    }

    /// <summary>Adds the internal snapshots of a disk's volumes to its list, if the request asks for them.</summary>
    public async Task<SnapshotsReply> AddToAsync(SnapshotsReply list, ListSnapshotsRequest asked, Func<string, VolumeInfo> find)
    {
        if (asked.WithInternal != true)
        {
            return list;
        }
        return list with { Internal = await FindAsync(list.Snapshots.Select(one => one.Volume).Prepend(list.Volume).Select(find)) };
    }

    /// <param name="removed">The volumes that the operation deletes, or of which it copies only the present content.</param>
    public async Task RefuseRemovalAsync(IEnumerable<VolumeInfo> removed, string what, string? alternative = null)
    {
        if (!IsConfirmed)
        {
            RefuseLoss(await FindAsync(removed), what, alternative, Command);
        }
    }

    /// <summary>A commit removes the upper volume. The lower one keeps its internal snapshots.</summary>
    public Task RefuseCommitAsync(VolumeInfo upper) => RefuseRemovalAsync([upper], "the volumes were not merged");

    /// <summary>
    /// A pull fills only the present content of the upper volume. Its internal snapshots would remain and read wrong data, so no
    /// confirmation permits that.
    /// </summary>
    /// <param name="deletesSnapshot">The lower volume is treated as a snapshot, even if it was not created as one.</param>
    public async Task RefusePullAsync(
        VolumeInfo upper, VolumeInfo lower, IReadOnlyList<VolumeInfo> all, bool deletesSnapshot, string? alternative = null)
    {
        var isShared = lower.Slot?.Role == VolumeRole.Shared || ImageChain.ChildrenOf(lower.Uuid, all).Length > 1;
        if (await FindAsync([upper]) is [var corrupted])
        {
            var other = isShared ? $"copy the disk with 'spm volume create --from {Shell.Word(upper.Name)}'"
                : $"run 'spm volume merge {Shell.Word(upper.Name)} --drop-internal-snapshots' while the guest is off, which drops them";
            throw Refusal.Conflict($"the volumes were not merged: a pull would corrupt the internal snapshots {Quoted(corrupted.Names)} in "
                + $"volume {upper.Name}, which read from its parent. Delete them first with the program that took them, or {other}.")
                .Because(Reason);
        }
        if (!isShared && (deletesSnapshot || lower.Slot?.IsSnapshot() == true || lower.Tags.PartOf is not null))
        {
            await RefuseRemovalAsync([lower], "the volumes were not merged", alternative);
        }
    }

    static string Quoted(IReadOnlyList<string> names)
    {
        var list = string.Join(", ", names.Select(name => $"'{PlainText.Line(name)}'"));
        return names.Count < Formats.Qcow2.Qcow2SnapshotNames.MostNames ? list : $"{list} and any later ones";
    }
}
