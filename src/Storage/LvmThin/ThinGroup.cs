using OvirtSpm.Formats.Domain;
using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>A volume group with a domain in it, at one moment. What is not ours in it is counted, and never named in a command.</summary>
/// <param name="Pool">The thin pool of the domain.</param>
/// <param name="All">Every volume of ours, drafts included.</param>
sealed record ThinGroup(VolumeGroup Group, Guid Domain, LogicalVolume Pool, IReadOnlyList<ThinVolume> All)
{
    const string LimitKey = "POOL_LIMIT", TextKey = "DOMAIN_DESCRIPTION";

    /// <summary>What people see.</summary>
    public IEnumerable<ThinVolume> Finished => All.Where(volume => volume.IsFinished).GroupBy(volume => volume.Notes.Uuid).Select(same => same.MaxBy(volume => volume.Turn)!);

    /// <summary>Volumes whose content is not here.</summary>
    public IEnumerable<VolumeNotes> OnlyKnown => ThinTags.ParseKnown(Pool.Tags).Where(known => !Finished.Any(volume => volume.Notes.Uuid == known.Uuid));

    public StoreSettings Settings => new(ThinTags.ValueOf(Pool.Tags, TextKey), SpaceTags.Parse(Pool.Tags));

    /// <summary>The most that the domain may take of the group; null: all that nobody else has.</summary>
    public long? LimitBytes => long.TryParse(ThinTags.ValueOf(Pool.Tags, LimitKey), out var limit) ? limit : null;

    /// <summary>What preallocated volumes have beside the pool.</summary>
    public long WholeBytes => All.Where(volume => !volume.IsThin).Sum(volume => volume.Logical.SizeBytes);

    /// <summary>What the domain may still get of the group.</summary>
    public long FreeBytes => Math.Min(Group.FreeExtents * Group.ExtentSizeBytes, Math.Max(0, (LimitBytes ?? long.MaxValue) - Pool.SizeBytes - WholeBytes));

    public bool HasName(string name) => Group.Find(name) is not null;

    public string MapOf(LogicalVolume volume) => LvmDeviceName.UuidOf(Group.Uuid, volume.Uuid);

    /// <summary>The map that the kernel's pool is; the one that carries the pool's name is a cover for it.</summary>
    public string PoolMap => MapOf(Pool) + "-tpool";

    /// <returns>Null: there is no domain in this group.</returns>
    /// <exception cref="Refusal">There is one, and it has no pool any more.</exception>
    public static ThinGroup? Of(VolumeGroup group)
    {
        if (ThinTags.IdOf(group.Tags, ThinTags.Domain) is not { } domain)
        {
            return null;
        }
        var pool = group.LogicalVolumes.FirstOrDefault(volume => volume.Tags.Contains(ThinTags.Pool + domain))
            ?? throw Refusal.Damaged($"vg:{group.Name} has no thin pool with the tag {ThinTags.Pool}{domain}: "
                + $"the pool or its tag was removed. 'vgcfgrestore --list {group.Name}' lists earlier versions of the group.");
        return new ThinGroup(group, domain, pool, [.. group.LogicalVolumes.Select(ThinVolume.Of).OfType<ThinVolume>()]);
    }

    /// <summary>As tags of the pool.</summary>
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

/// <param name="Turn">Of two with one uuid the higher counts.</param>
sealed record ThinVolume(LogicalVolume Logical, VolumeNotes Notes, bool IsFinished, int Turn)
{
    public string Name => Logical.Name;

    /// <summary>False: a linear one, with all its space.</summary>
    public bool IsThin => Logical.Segments.All(segment => segment.Type.StartsWith("thin", StringComparison.Ordinal));

    public static ThinVolume? Of(LogicalVolume volume) => ThinTags.Parse(volume.Tags, volume.SizeBytes) is { } notes
        ? new ThinVolume(volume, notes, !volume.Tags.Contains(ThinTags.Unfinished), ThinTags.TurnOf(volume.Tags)) : null;
}
