namespace OvirtSpm.Storage.Block.Offline;

/// <summary>A volume whose existence, state or chain a restore would change.</summary>
/// <param name="Text">Names the volume and the change.</param>
/// <param name="IsLoss">False if the change is a repair, or drops a disk that was never written.</param>
sealed record RestoreChange(string Text, bool IsLoss);

/// <summary>Compares the disks before a restore with those after it, when old tags meet the current slots.</summary>
sealed class RestoreChanges(IReadOnlyList<VolumeInfo> before, IReadOnlyList<VolumeInfo> after)
{
    readonly Side now = new(before), then = new(after);

    /// <param name="extentLosses">By volume name: why a volume would lose extents that hold data.</param>
    public List<RestoreChange> Find(IReadOnlyDictionary<string, string> extentLosses)
    {
        List<RestoreChange> changes = [];
        foreach (var volume in before.Where(Exists))
        {
            var change = extentLosses.TryGetValue(volume.Name, out var loss) ? new RestoreChange(loss, IsLoss: true) : Compare(volume);
            if (change is not null)
            {
                changes.Add(change with { Text = $"{RestoreLosses.Named(volume.Alias, volume.Name)} {change.Text}" });
            }
        }
        foreach (var volume in after.Where(volume => Exists(volume) && !Exists(now.Find(volume.Name))))
        {
            // Its extents may have been wiped or given to other disks, and its slot too.
            var alias = volume.Has(VolumeProblemKind.SlotOfAnother) ? null : volume.Alias;
            changes.Add(new(
                $"{RestoreLosses.Named(alias, volume.Name)} has been deleted since, and would return with whatever its extents hold",
                IsLoss: true));
        }
        return changes;
    }

    public static bool Exists(VolumeInfo? volume) => volume is { Tags: { Initializing: false, Removal: RemovalMark.None } };

    RestoreChange? Compare(VolumeInfo volume)
    {
        if (then.Find(volume.Name) is not { } restored)
        {
            return new("was never written, and is not in the file", IsLoss: false);
        }
        if (!Exists(restored))
        {
            return new($"would be {(restored.Tags.Initializing ? "incomplete" : "marked for deletion")} again", IsLoss: true);
        }
        if (restored.Problems.FirstOrDefault(problem => !volume.Has(problem.Kind)) is { } added)
        {
            return new($"would be damaged ({added.Text})", IsLoss: true);
        }
        if (restored.Tags.PartOf != volume.Tags.PartOf || restored.Tags.MovedFrom != volume.Tags.MovedFrom)
        {
            return new("would have the state from before or during a merge or move, which its content does not match", IsLoss: true);
        }
        if (volume.Problems.Any(problem => !restored.Has(problem.Kind)))
        {
            return new("is repaired by the file", IsLoss: false);
        }
        if (now.Disks.PartOf(volume) == DiskPart.Top && then.Disks.PartOf(restored) != DiskPart.Top)
        {
            return new("would stop being its disk's top volume", IsLoss: true);
        }
        return now.PlaceOf(volume) == then.PlaceOf(restored) ? null : new("would belong to another chain or disk", IsLoss: true);
    }

    sealed class Side(IReadOnlyList<VolumeInfo> volumes)
    {
        readonly Dictionary<string, VolumeInfo> byName = volumes.ToDictionary(volume => volume.Name);

        public DiskMap Disks { get; } = DiskMap.Of(volumes);

        public VolumeInfo? Find(string name) => byName.GetValueOrDefault(name);

        public (DiskPart Part, Guid? Disk, Guid Parent) PlaceOf(VolumeInfo volume) =>
            (Disks.PartOf(volume), Disks.IdOf(volume), volume.Parent);
    }
}
