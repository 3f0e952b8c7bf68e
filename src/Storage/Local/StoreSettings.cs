using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Storage.Local;

/// <summary>The settings of a local domain, which are stored in it.</summary>
/// <param name="Homes">A directory on another file system for containers' persistent home directories; null for none.</param>
sealed record StoreSettings(string? Description, SpaceTags Space, string? Homes = null)
{
    public static readonly StoreSettings Default = new(null, SpaceTags.Default);
}
