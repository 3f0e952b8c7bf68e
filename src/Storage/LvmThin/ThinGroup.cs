using OvirtSpm.Formats.Domain;
using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>A thin domain's view of one version of its volume group. Foreign LVs reduce the free space, but are never changed.</summary>
/// <param name="Pool">The thin pool of the domain.</param>
/// <param name="All">All of the domain's LVs, including drafts.</param>
sealed record ThinGroup(VolumeGroup Group, Guid Domain, LogicalVolume Pool, IReadOnlyList<ThinVolume> All)
{
    const string LimitKey = "POOL_LIMIT", TextKey = "DOMAIN_DESCRIPTION";

    /// <summary>The visible volumes: the newest published LV for each UUID.</summary>
    public IEnumerable<ThinVolume> Finished => All.Where(volume => volume.IsFinished).GroupBy(volume => volume.Notes.Uuid).Select(same => same.MaxBy(volume => volume.Turn)!);

    /// <summary>Unfetched templates and lost volumes, which exist only as tags of the pool.</summary>
    public IEnumerable<VolumeNotes> OnlyKnown => ThinTags.ParseKnown(Pool.Tags).Where(known => !Finished.Any(volume => volume.Notes.Uuid == known.Uuid));

    public StoreSettings Settings => new(ThinTags.ValueOf(Pool.Tags, TextKey), SpaceTags.Parse(Pool.Tags));

    /// <summary>The maximum space that the domain may use in the group; null for no limit.</summary>
    public long? LimitBytes => long.TryParse(ThinTags.ValueOf(Pool.Tags, LimitKey), out var limit) ? limit : null;

    /// <summary>The space that preallocated volumes use outside the pool.</summary>
    public long WholeBytes => All.Where(volume => !volume.IsThin).Sum(volume => volume.Logical.SizeBytes);

    /// <summary>The space that the domain may still allocate from the group.</summary>
    public long FreeBytes => Math.Min(Group.FreeExtents * Group.ExtentSizeBytes, Math.Max(0, (LimitBytes ?? long.MaxValue) - Pool.SizeBytes - WholeBytes));

    public bool HasName(string name) => Group.Find(name) is not null;

    public string MapOf(LogicalVolume volume) => LvmDeviceName.UuidOf(Group.Uuid, volume.Uuid);

    /// <summary>The UUID of the thin-pool device itself. The device with the pool's name is only a wrapper around it.</summary>
    public string PoolMap => MapOf(Pool) + "-tpool";

    /// <returns>Null if the group contains no domain.</returns>
    /// <exception cref="Refusal">The group is tagged as a domain, but its pool is missing.</exception>
    public static ThinGroup? Of(VolumeGroup group)
    {
        if (ThinTags.IdOf(group.Tags, ThinTags.Domain) is not { } domain)
        {
            return null;
        }
        var pool = group.LogicalVolumes.FirstOrDefault(volume => volume.Tags.Contains(ThinTags.Pool + domain))
            ?? throw Refusal.Damaged($"vg:{group.Name} has no thin pool with the tag {ThinTags.Pool}{domain}: "
                + $"the pool or its tag was removed. 'vgcfgrestore --list {Shell.Word(group.Name)}' lists earlier versions of the group.");
        return new ThinGroup(group, domain, pool, [.. group.LogicalVolumes.Select(ThinVolume.Of).OfType<ThinVolume>()]);
    }

    /// <summary>Encodes the settings as tags of the pool.</summary>
    public static IReadOnlyList<string> TagsOf(StoreSettings settings)
    {
        List<string> tags = [.. settings.Space.ToTags()];
        ThinTags.Add(tags, TextKey, settings.Description);
        return tags;
    }

    public static IReadOnlyList<string> TagsOfLimit(long? limitBytes)
    {
        List<string> tags = [];
        ThinTags.Add(tags, LimitKey, limitBytes?.ToString(System.Globalization.CultureInfo.InvariantCulture));
        return tags;
    }
}

/// <param name="Turn">Counts replacements. Of two published LVs with the same UUID, the one with the higher value is current.</param>
sealed record ThinVolume(LogicalVolume Logical, VolumeNotes Notes, bool IsFinished, int Turn)
{
    public string Name => Logical.Name;

    /// <summary>False for an LV outside the pool, such as a preallocated volume.</summary>
    public bool IsThin => Logical.Segments.All(segment => segment.Type.StartsWith("thin", StringComparison.Ordinal));

    public static ThinVolume? Of(LogicalVolume volume) => ThinTags.Parse(volume.Tags, volume.SizeBytes) is { } notes
        ? new ThinVolume(volume, notes, !volume.Tags.Contains(ThinTags.Unfinished), ThinTags.TurnOf(volume.Tags)) : null;
}
