namespace OvirtSpm.Formats.Volume;

/// <summary>The part of a <see cref="DiskMap"/> that covers one image.</summary>
internal sealed class ImageDisks
{
    private readonly Guid image;
    private readonly Dictionary<Guid, VolumeInfo> members;

    /// <summary>All volumes except the unfinished ones.</summary>
    private readonly Dictionary<Guid, VolumeInfo> layers;
    private readonly ILookup<Guid, VolumeInfo> children;

    /// <summary>By the UUID of the top: its chain within the image, the top first.</summary>
    private readonly Dictionary<Guid, List<VolumeInfo>> chains;
    private readonly HashSet<Guid> inUse;
    private readonly Dictionary<Guid, Guid> ids = [];

    public ImageDisks(Guid image, List<VolumeInfo> volumes)
    {
        this.image = image;
        members = volumes.DistinctBy(volume => volume.Uuid).ToDictionary(volume => volume.Uuid);
        layers = Finished(volumes).DistinctBy(layer => layer.Uuid).ToDictionary(layer => layer.Uuid);
        children = layers.Values.ToLookup(layer => layer.Parent);
        Tops = [.. layers.Values.Where(layer => layer.Slot?.IsSnapshot() != true && !children.Contains(layer.Uuid))
            .OrderBy(top => top.Uuid)];
        chains = Tops.ToDictionary(top => top.Uuid, ChainOf);
        inUse = [.. chains.Values.SelectMany(chain => chain).Select(layer => layer.Uuid)];
        foreach (var claim in Tops.GroupBy(ClaimOf))
        {
            var owner = OwnerAmong([.. claim]);
            foreach (var top in claim)
            {
                ids[top.Uuid] = top.Uuid == owner?.Uuid ? claim.Key : top.Uuid;
            }
        }
    }

    public IReadOnlyList<VolumeInfo> Tops { get; }

    /// <remarks>A top that bears the image's name is left out, so that it becomes the owner when its namesake is deleted.</remarks>
    public IReadOnlyList<VolumeInfo> Unlabeled => [.. Tops.Where(top => top.Slot is not null && IdOf(top) != (top.Slot.DiskId() ?? image)
        && !(ClaimOf(top) == image && NameOf(top) == OriginalNameOf(top)))];

    public bool Contains(VolumeInfo volume) => members.ContainsKey(volume.Uuid);

    public Guid IdOf(VolumeInfo top) => ids[top.Uuid];

    public DiskPart PartOf(VolumeInfo volume)
    {
        if (!layers.TryGetValue(volume.Uuid, out var layer))
        {
            return DiskPart.Unfinished;
        }
        if (layer.Slot?.Role == VolumeRole.Shared)
        {
            return DiskPart.Template;
        }
        if (layer.Slot.Guest() is not null)
        {
            return DiskPart.GuestRecord;
        }
        if (chains.ContainsKey(layer.Uuid))
        {
            return DiskPart.Top;
        }
        if (!inUse.Contains(layer.Uuid))
        {
            return DiskPart.Retired;
        }
        return DiskMap.HasOwnName(layer) ? DiskPart.NamedParent : DiskPart.Snapshot;
    }

    public VolumeInfo? TopOf(VolumeInfo volume)
    {
        if (chains.TryGetValue(volume.Uuid, out var own))
        {
            return own[0];
        }
        var above = Tops.Where(top => chains[top.Uuid].Exists(layer => layer.Uuid == volume.Uuid)).ToList();
        return PartOf(volume) switch
        {
            DiskPart.NamedParent => above.Find(top => IdOf(top) == ClaimOf(volume)),
            DiskPart.Snapshot => Namesake(above, volume) ?? above.Find(top => IdOf(top) == ClaimOf(volume)),
            // Renaming a disk does not rename the content that a restore has replaced.
            DiskPart.Retired when SnapshotLabel.NameOf(volume).StartsWith(SnapshotLabel.Replaced, StringComparison.Ordinal) =>
                Namesake(Tops, volume) ?? Tops.FirstOrDefault(top => IdOf(top) == image),
            DiskPart.Retired => Namesake(Tops, volume),
            _ => null,
        };
    }

    public IReadOnlyList<VolumeInfo> ProtectorsOf(VolumeInfo volume)
    {
        IEnumerable<VolumeInfo> guarding = [layers.GetValueOrDefault(volume.Uuid, volume)];
        if (PartOf(volume) is DiskPart.Top or DiskPart.NamedParent && TopOf(volume) is { } top)
        {
            guarding = chains[top.Uuid]
                .Where(layer => layer.Uuid == top.Uuid || DiskMap.HasOwnName(layer) && ClaimOf(layer) == IdOf(top));
        }
        return [.. guarding.Where(layer => layer.Slot.IsProtected())];
    }

    /// <remarks>Unfinished volumes count here: they can be deleted with their chain, and they keep their parent in use.</remarks>
    public IReadOnlyList<VolumeInfo> OwnLayersOf(VolumeInfo top)
    {
        var byParent = members.Values.ToLookup(volume => volume.Parent);
        return [.. OvirtNames.LayersOf(top, members.GetValueOrDefault).Skip(1).TakeWhile(layer => byParent[layer.Uuid].Count() == 1)];
    }

    public IReadOnlyList<VolumeInfo> BasesOfBranch(VolumeInfo top)
    {
        if (PartOf(top) != DiskPart.Top || ClaimOf(top) == image)
        {
            return [];
        }
        var original = layers.Values.Where(layer => layer.Slot?.IsSnapshot() != true && ClaimOf(layer) == image).SelectMany(ChainOf);
        return [.. layers.Values.Where(layer => ChainOf(layer).Count == 1 && DiskNameIn(layer) == NameOf(top)).Except(original)];
    }

    /// <remarks>The layers of another top that claims the id are left out, because it would inherit their labels.</remarks>
    public IEnumerable<VolumeInfo> HeirsOf(Guid id, VolumeInfo top) => layers.Values
        .Where(layer => layer.Slot is { } slot && ClaimOf(layer) == id && (!slot.IsSnapshot() || ChainOf(layer).Count == 1))
        .Except(Tops.Where(other => other.Uuid != top.Uuid && ClaimOf(other) == id).SelectMany(ChainOf)).Except(Tops)
        .Where(layer => PartOf(layer) != DiskPart.Template);

    /// <summary>The uppermost label in a layer's chain, or else the image UUID. A layer without a valid slot claims neither.</summary>
    public Guid ClaimOf(VolumeInfo layer) =>
        layer.Slot is null ? layer.Uuid : ChainOf(layer).Select(one => one.Slot.DiskId()).FirstOrDefault(id => id is not null) ?? image;

    public Guid? LabelForOverlay(VolumeInfo parent, Guid overlay, string? alias)
    {
        switch (PartOf(parent))
        {
            case DiskPart.Template:
                return null;
            case DiskPart.Top:
                // The overlay continues the disk. It needs a label if the id is not the image's, or to override one further down.
                return IdOf(parent) == image && chains[parent.Uuid].TrueForAll(layer => layer.Slot.DiskId() is null) ? null : IdOf(parent);
            default:
                // Once an image has had a second disk, a snapshot's name no longer shows that it was the original's.
                var isRecreated = Tops is [] && layers.Values.All(layer => layer.Slot.DiskId() is null)
                    && ChainOf(parent).TrueForAll(layer => alias is not null && DiskNameIn(layer) == alias);
                return isRecreated ? null : overlay;
        }
    }

    private static IEnumerable<VolumeInfo> Finished(List<VolumeInfo> volumes)
    {
        var kept = volumes.FindAll(volume => volume is { Tags.Initializing: false, Mark: not { Kind: LiveKind.Spare } }
            && !volume.Has(VolumeProblemKind.MergeLeftover));
        if (kept.Exists(volume => volume.Tags.MovedFrom is null))
        {
            // An abandoned move may have left an outdated copy with the same image UUID.
            kept.RemoveAll(volume => volume.Tags.MovedFrom is not null);
        }
        // A revert is decided when the former top becomes spare.
        return kept.Where(volume => volume.Mark is not { Kind: LiveKind.Revert } mark || !kept.Exists(former => former.Name == mark.Text));
    }

    /// <returns>DISK of a snapshot's alias <c>DISK@NAME</c>; null for any other layer.</returns>
    private static string? DiskNameIn(VolumeInfo layer) =>
        !DiskMap.HasOwnName(layer) && layer.Alias is { } alias && alias.LastIndexOf('@') is > 0 and var at ? alias[..at] : null;

    /// <summary>The name that a top gives to its snapshots.</summary>
    private string NameOf(VolumeInfo top) => top.Alias ?? $"{image}"[..8];

    private VolumeInfo? Namesake(IEnumerable<VolumeInfo> tops, VolumeInfo snapshot) =>
        tops.Where(top => NameOf(top) == DiskNameIn(snapshot)).ToList() is [var only] ? only : null;

    private string? OriginalNameOf(VolumeInfo top) => chains[top.Uuid].Skip(1).Select(DiskNameIn).LastOrDefault(name => name is not null);

    /// <summary>A layer and those below it in the image, except a template. It ends at a cycle or a missing parent.</summary>
    private List<VolumeInfo> ChainOf(VolumeInfo top) => OvirtNames.LayersOf(top, layers.GetValueOrDefault);

    /// <summary>Chooses among the tops that claim one id, as the branches that earlier releases created do.</summary>
    /// <returns>Null if nothing shows which one is the original.</returns>
    private VolumeInfo? OwnerAmong(List<VolumeInfo> rivals)
    {
        if (rivals is [var only])
        {
            return only;
        }
        var claim = ClaimOf(rivals[0]);
        var names = rivals.Select(OriginalNameOf).ToHashSet();
        Predicate<VolumeInfo>[] signs =
        [
            top => top.Mark?.Kind == LiveKind.Revert,
            top => top.Uuid == claim,
            top => top.Slot.DiskId() == claim,
            top => names.Contains(NameOf(top)),
        ];
        return signs.Select(rivals.FindAll).FirstOrDefault(found => found.Count == 1)?[0];
    }
}
