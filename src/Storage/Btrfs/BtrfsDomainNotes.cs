using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Storage.Btrfs;

/// <summary>The contents of <c>domain.json</c>: a btrfs domain's identity and settings.</summary>
/// <param name="Space">The space rules, in the format of volume group tags.</param>
sealed record BtrfsDomainNotes(Guid Uuid, int Version, string? Description, IReadOnlyList<string>? Space, string? Homes)
{
    public const int CurrentVersion = 1;

    public StoreSettings Settings => new(Description, SpaceTags.Parse(Space ?? []), Homes);

    public BtrfsDomainNotes With(StoreSettings settings) =>
        this with { Description = settings.Description, Space = settings.Space.ToTags() is { Length: > 0 } tags ? tags : null, Homes = settings.Homes };
}
