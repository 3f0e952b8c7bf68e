using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.VolumeOps.Live;

/// <summary>The snapshots of a disk: the volumes below it, down to a template.</summary>
static class SnapshotList
{
    const int LongestName = 64;

    /// <param name="writerOf">Id of the host that has a volume active for writing.</param>
    public static SnapshotsReply Describe(VolumeInfo volume, IReadOnlyList<VolumeInfo> all, Func<VolumeInfo, int?> writerOf)
    {
        var chain = ChainOf(volume, all);
        var host = Above(volume, all).Prepend(volume).Select(writerOf).Append(volume.Mark?.Host).FirstOrDefault(id => id > 0);
        return new SnapshotsReply(volume.Name, volume.Alias, host,
        [
            .. Pairs(chain).Where(pair => pair.Upper.Mark?.Kind != LiveKind.Overlay).Select(pair => new SnapshotReply(
                SnapshotLabel.NameOf(pair.Lower), pair.Lower.Name, Time(pair.Lower.Slot?.TakenAt() ?? pair.Upper.Slot?.CreatedUnixSeconds ?? 0),
                pair.Lower.Slot?.CapacityBytes ?? 0, pair.Lower.AllocatedBytes,
                pair.Upper.Mark?.Kind is LiveKind.Commit or LiveKind.Pull ? "merging" : pair.Lower.Tags.PartOf is not null ? "half merged" : "ready")),
        ]);
    }

    /// <summary>A volume and everything below it.</summary>
    public static IReadOnlyList<VolumeInfo> ChainOf(VolumeInfo volume, IReadOnlyList<VolumeInfo> all) =>
        ImageChain.Of(volume, uuid => all.FirstOrDefault(other => other.Uuid == uuid)) switch
        {
            ImageChain.Whole whole => whole.Volumes,
            var broken => throw Refusal.Conflict($"volume {volume.Name}: {((ImageChain.Broken)broken).Text}."),
        };

    /// <summary>The first volume of a chain, and its snapshots.</summary>
    public static List<VolumeInfo> WithoutTemplate(IReadOnlyList<VolumeInfo> chain) =>
        [chain[0], .. Pairs(chain).Select(pair => pair.Lower)];

    /// <summary>
    /// The volume's descendants, parents first; empty for a template. The volume's own chain must be valid, which rules out a cycle.
    /// </summary>
    public static IEnumerable<VolumeInfo> Above(VolumeInfo volume, IReadOnlyList<VolumeInfo> all) => volume.Slot?.Role == VolumeRole.Shared ? []
        : ImageChain.ChildrenOf(volume.Uuid, all).SelectMany(child => Above(child, all).Prepend(child));

    /// <param name="name">The snapshot's name, alias or UUID.</param>
    /// <returns>The snapshot, and the volume above it.</returns>
    public static (VolumeInfo Upper, VolumeInfo Lower) Find(IReadOnlyList<VolumeInfo> chain, string? name)
    {
        var (wanted, disk) = (name?.Trim(), chain[0].Alias ?? chain[0].Name);
        bool Matches(VolumeInfo layer) =>
            SnapshotLabel.NameOf(layer) == wanted || layer.Alias == wanted || layer.Name.Equals(wanted, StringComparison.OrdinalIgnoreCase);
        return Pairs(chain).Where(pair => wanted is not null && Matches(pair.Lower)).ToList() switch
        {
            [var only] => only,
            [] => throw Refusal.NotFound($"disk '{disk}' has no snapshot '{wanted}'. 'spm snapshot list {Shell.Name(disk)}' shows its "
                + "snapshots."),
            _ => throw Refusal.Invalid(
                $"several snapshots of disk '{disk}' are named '{wanted}'. Specify one by its uuid, as shown by 'spm snapshot list'."),
        };
    }

    /// <param name="what">The kind of object that is being named, for the error message.</param>
    public static string Checked(string? name, string what) =>
        name?.Trim() is { Length: > 0 and <= LongestName } plain && plain is not ("." or "..") && !plain.Any(c => c is '/' or '@')
            && TextRules.IsPrintable(plain) ? plain
        : throw Refusal.Invalid(
            $"the name of a {what} must be one line of 1 to {LongestName} characters, without '/' or '@', and not only dots. " +
            "Choose another name.");

    /// <exception cref="Refusal">The disk cannot be snapshotted, or already has a snapshot with this name.</exception>
    public static void CheckNew(VolumeInfo disk, IReadOnlyList<VolumeInfo> all, string name)
    {
        const string What = "cannot be snapshotted";
        var chain = ChainOf(Top(disk, all, What), all);
        if (Pairs(chain).Any(pair => SnapshotLabel.NameOf(pair.Lower) == name))
        {
            throw Refusal.Conflict(
                $"disk '{disk.Alias ?? disk.Name}' already has a snapshot '{name}'. Choose another name, or delete that snapshot.");
        }
        ImageWork.RefuseLongest(chain, What);
        // The slot text is longest when the volume is a snapshot that is being merged.
        ImageWork.RefuseOverfull(disk, What, slot => new LiveMark(LiveKind.Pull, SpmLayout.Hosts, 0, disk.Name).On(
            slot.AsSnapshot(uint.MaxValue) with { Description = SnapshotLabel.Describe(slot, name) }).Longest());
    }

    /// <summary>Requires that the volume is the top of a usable chain, and not a template.</summary>
    public static VolumeInfo Top(VolumeInfo disk, IReadOnlyList<VolumeInfo> all, string what)
    {
        foreach (var layer in ChainOf(ImageWork.Usable(GuestVolumeRules.Disk(disk), what), all).Skip(1))
        {
            ImageWork.Usable(layer, $"is a backing volume of {disk.Name}, which {what}");
        }
        return disk.Slot!.Role == VolumeRole.Shared
            ? throw Refusal.Conflict(
                $"volume {disk.Name} {what}: it is a template and never changes. " +
                $"Create a disk from it with 'spm disk create NAME --template {Shell.Word(disk.Name)}'.")
            : ImageChain.ChildrenOf(disk.Uuid, all) is [var child, ..]
            ? throw Refusal.Conflict(
                $"volume {disk.Name} {what}: it is the parent of {child.Name} and does not change. " +
                "Specify the disk that the guest writes to.")
            : disk;
    }

    static IEnumerable<(VolumeInfo Upper, VolumeInfo Lower)> Pairs(IReadOnlyList<VolumeInfo> chain) =>
        chain.Zip(chain.Skip(1).TakeWhile(layer => layer.Slot?.Role != VolumeRole.Shared));

    static DateTimeOffset Time(long unixSeconds) => DateTimeOffset.FromUnixTimeSeconds(Math.Min(unixSeconds, DateTimeOffset.MaxValue.ToUnixTimeSeconds()));
}
