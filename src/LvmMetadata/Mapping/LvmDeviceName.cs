using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Mapping;

/// <summary>LVM's device-mapper names and UUIDs, which lvm2's commands use to recognize a volume's map.</summary>
public static class LvmDeviceName
{
    private const string Prefix = "LVM-";

    /// <summary>
    /// Joins the names with a hyphen, doubling any hyphens within them. A further single hyphen would start an LVM layer suffix.
    /// </summary>
    public static string Of(string group, string volume) => $"{group.Replace("-", "--")}-{volume.Replace("-", "--")}";

    /// <summary>Undoes the doubling of <see cref="Of"/> in a path, so that the names of the group and the volume appear in it.</summary>
    public static string Unescape(string path) => path.Replace("--", "-", StringComparison.Ordinal);

    /// <summary>The device-mapper UUID: "LVM-", then the group's and the volume's UUIDs without hyphens.</summary>
    public static string UuidOf(LvmUuid group, LvmUuid volume) => UuidsOf(group) + Plain(volume);

    /// <summary>The prefix of the UUIDs of all of a group's maps.</summary>
    public static string UuidsOf(LvmUuid group) => Prefix + Plain(group);

    /// <summary>Parses the UUID of a map that belongs to a volume of the group.</summary>
    /// <param name="volume">The volume's UUID.</param>
    /// <returns>False for any other UUID, including that of a layer such as "-real" or "-tpool".</returns>
    public static bool TryParse(string uuid, LvmUuid group, out LvmUuid volume)
    {
        volume = default;
        return uuid.Length == Prefix.Length + (2 * LvmUuid.Length)
            && uuid.StartsWith(Prefix + Plain(group), StringComparison.Ordinal)
            && LvmUuid.TryParse(uuid.AsSpan(Prefix.Length + LvmUuid.Length), out volume);
    }

    private static string Plain(LvmUuid uuid) => uuid.ToString().Replace("-", "");
}
