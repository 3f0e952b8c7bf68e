using System.Text.RegularExpressions;

namespace OvirtSpm.Storage.Local;

/// <summary>Where containers keep what must outlive their trees: a directory for each, on another file system.</summary>
static partial class LocalHomes
{
    /// <returns>Null where the domain has none, and for disks.</returns>
    public static string? Of(StoreSettings settings, VolumeNotes volume) => settings.Homes is not { } homes || volume.Content == VolumeContent.Disk ? null
        // By its name, so that a machine finds it again that is made anew; a name that leads elsewhere is not one.
        : $"{homes}/{(volume.Alias is { } alias && Plain().IsMatch(alias) ? alias : volume.Name)}";

    [GeneratedRegex(@"\A[\p{L}\p{N}_][\p{L}\p{N}_. -]*\z")]
    private static partial Regex Plain();
}
