namespace OvirtSpm.Workflows.Disks;

/// <summary>A snapshot that a clone, a compaction or a drain takes for itself. Its label, not its name, permits deleting it.</summary>
sealed record TemporarySnapshot(string Name)
{
    public bool Is(VolumeReply snapshot) =>
        snapshot.Temporary == true && DiskSummary.SnapshotName(snapshot).StartsWith(Name, StringComparison.Ordinal);

    /// <summary>The usual name, or a numbered one if a user's snapshot has it.</summary>
    public string FreeNameIn(DiskSummary disk)
    {
        var taken = disk.Snapshots.Where(snapshot => !Is(snapshot)).Select(DiskSummary.SnapshotName).ToHashSet();
        return Enumerable.Range(2, taken.Count).Select(number => $"{Name}-{number}").Prepend(Name).First(name => !taken.Contains(name));
    }

    /// <summary>Tells the user how to delete the snapshots that have this name, but no label.</summary>
    /// <remarks>A user may have taken such a snapshot, or an operation that was interrupted before it could label it.</remarks>
    public void NoteUnlabeled(WorkflowContext context, string disk, IEnumerable<VolumeReply> snapshots)
    {
        var names = snapshots.Where(snapshot => !Is(snapshot)).Select(DiskSummary.SnapshotName);
        foreach (var name in names.Where(IsUsualOrNumbered))
        {
            context.NoteOnce($"the snapshot '{name}' is kept, because it is not marked as temporary. If you do not need it, run "
                + $"'spm snapshot delete {Shell.Names(disk, name)}'.");
        }
    }

    /// <summary>Labels the volume that was the disk's top until the snapshot was taken.</summary>
    /// <remarks>This is a second request, because recovery recognizes a completed snapshot by its exact description.</remarks>
    public static Task LabelAsync(IStoragePool pool, VolumeReply formerTop) =>
        pool.AskAsync(new VolumeChange.Set { Volume = formerTop.Volume, Temporary = true });

    bool IsUsualOrNumbered(string name) =>
        name == Name || (name.StartsWith($"{Name}-", StringComparison.Ordinal) && name[(Name.Length + 1)..].All(char.IsAsciiDigit));
}
