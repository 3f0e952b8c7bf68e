using System.Globalization;

namespace OvirtSpm.Linux.Maps;

/// <summary>
/// Names the maps stacked on a volume's own map. They follow LVM's convention for layers, so lvm2 and its udev rules ignore them.
/// </summary>
internal static class TailLayers
{
    /// <summary>The suffix in the UUID and name of every hold map, followed by its number.</summary>
    public const string Hold = "-spmhold";

    private const string Guest = "-spm", Gate = "-spmgate";

    /// <summary>The map that guests open: the volume, followed by the tail in which writes are held.</summary>
    public static MapIdentity GuestOf(MapIdentity volume) => Layer(volume, Guest);

    /// <summary>The map above a hold map, in which the held requests can be counted.</summary>
    public static MapIdentity GateOf(MapIdentity volume, int number) => Layer(volume, string.Create(CultureInfo.InvariantCulture, $"{Gate}{number}"));

    /// <summary>The suspended map in which a write beyond the end of the volume waits (R14).</summary>
    public static MapIdentity HoldOf(MapIdentity volume, int number) => Layer(volume, string.Create(CultureInfo.InvariantCulture, $"{Hold}{number}"));

    /// <summary>Whether the UUID is that of a guest, gate or hold map of any volume.</summary>
    public static bool IsLayer(string uuid) =>
        uuid.StartsWith("LVM-", StringComparison.Ordinal) && uuid.Contains(Guest, StringComparison.Ordinal);

    /// <returns>The UUID of the volume's own map; null if the map is no layer.</returns>
    public static string? VolumeOf(string uuid) => IsLayer(uuid) ? uuid[..uuid.LastIndexOf(Guest, StringComparison.Ordinal)] : null;

    public static bool IsOf(string volumeUuid, string uuid) => uuid.StartsWith(volumeUuid + Guest, StringComparison.Ordinal);

    public static bool IsGuest(string uuid) => uuid.EndsWith(Guest, StringComparison.Ordinal);

    public static bool IsHold(string uuid) => uuid.Contains(Hold, StringComparison.Ordinal);

    /// <summary>The sequence number of a gate or hold map.</summary>
    public static int NumberOf(string uuid) =>
        int.TryParse(uuid[(uuid.LastIndexOf('-') + Gate.Length)..], NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static MapIdentity Layer(MapIdentity volume, string suffix) => volume with { Uuid = volume.Uuid + suffix, Name = volume.Name + suffix };
}
