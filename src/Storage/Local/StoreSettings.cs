using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Storage.Local;

/// <summary>What people said of a whole domain; kept in it.</summary>
/// <param name="Homes">A directory on another file system for what containers must not lose; null: none.</param>
sealed record StoreSettings(string? Description, SpaceTags Space, string? Homes = null)
{
    public static readonly StoreSettings Default = new(null, SpaceTags.Default);
}
