using System.Text.RegularExpressions;

namespace OvirtSpm.Storage.Local;

/// <summary>
/// The home directories of containers, which are on another file system so that they survive the loss or reset of a tree.
/// </summary>
static partial class LocalHomes
{
    /// <returns>Null for a disk, or if the domain has no home directories.</returns>
    public static string? Of(StoreSettings settings, VolumeNotes volume) => settings.Homes is not { } homes || volume.Content == VolumeContent.Disk ? null
        // Use the alias, so that a recreated container finds its home again, unless it is unsafe as a path component.
        : $"{homes}/{(volume.Alias is { } alias && Plain().IsMatch(alias) ? alias : volume.Name)}";

    [GeneratedRegex(@"\A[\p{L}\p{N}_][\p{L}\p{N}_. -]*\z")]
    private static partial Regex Plain();
}
