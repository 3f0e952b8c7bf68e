namespace OvirtSpm.VolumeOps;

/// <summary>Warns of limits that a pool's volumes are approaching, and of half-merged snapshots.</summary>
static class VolumeWarnings
{
    /// <summary>Whether a count has reached 90 % of its limit.</summary>
    public static bool IsNear(int count, int most) => count * 10L >= most * 9L;

    public static IEnumerable<WarningReply> Ranked(IEnumerable<string> texts, string code = ProblemCode.Volumes) =>
        texts.Select(text => new WarningReply(WarningReply.Care, text) { Code = code });

    /// <param name="mostVolumes">Null where the number of volumes has no limit.</param>
    public static IReadOnlyList<string> Of(IReadOnlyList<VolumeInfo> volumes, int? mostVolumes)
    {
        List<string> warnings = [];
        if (mostVolumes is { } most && IsNear(volumes.Count, most))
        {
            warnings.Add($"the domain has {volumes.Count} of at most {most} volumes, snapshots included. At the limit, new volumes, "
                + "snapshots and backups are refused. Delete snapshots, or use another domain");
        }
        var byUuid = volumes.DistinctBy(volume => volume.Uuid).ToDictionary(volume => volume.Uuid);
        var parents = volumes.Select(volume => volume.Parent).ToHashSet();
        foreach (var disk in volumes.Where(volume => volume.Parent != Guid.Empty && !parents.Contains(volume.Uuid)))
        {
            if (ImageChain.Of(disk, byUuid.GetValueOrDefault) is not ImageChain.Whole { Volumes: var chain })
            {
                continue;
            }
            var (name, length) = (disk.Alias ?? disk.Name, chain.Count());
            if (IsNear(length, ImageChain.LongestChain))
            {
                warnings.Add($"disk '{name}' has {length} of at most {ImageChain.LongestChain} layers. Delete some of its snapshots");
            }
            if (chain.All(layer => layer.Mark is null) && chain.FirstOrDefault(layer => layer.Tags.PartOf is not null) is { } half)
            {
                warnings.Add(
                    $"snapshot '{SnapshotLabel.NameOf(half)}' of disk '{name}' is half merged and cannot be used. The disk is intact; " +
                    "'spm snapshot delete' completes the merge");
            }
        }
        return warnings;
    }
}
