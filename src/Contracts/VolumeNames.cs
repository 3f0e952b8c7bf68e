using System.Text.RegularExpressions;

namespace OvirtSpm.Contracts;

/// <summary>Finds the name that belongs to a volume's UUID or a disk's id.</summary>
public sealed partial class VolumeNames
{
    readonly Dictionary<string, string> names = [];

    public VolumeNames(IEnumerable<VolumeReply> volumes)
    {
        foreach (var volume in volumes.Where(one => one.Alias is not null))
        {
            names[volume.Volume] = volume.Alias!;
            if (volume is { Part: VolumePart.Top or VolumePart.Template, Disk: { } disk })
            {
                names.TryAdd(disk, volume.Alias!);
            }
        }
    }

    public static VolumeNames None { get; } = new([]);

    public string? Find(string uuid) => names.GetValueOrDefault(uuid);

    public static bool MentionsVolume(string message) => Mention().IsMatch(message);

    /// <summary>Replaces each <c>volume UUID</c> and each quoted UUID by the disk's name. Commands keep their UUIDs.</summary>
    /// <param name="isPast">Names only the disks, because a volume may have become a snapshot since the message.</param>
    public string Apply(string message, bool isPast = false) => Mention().Replace(message, mention =>
    {
        if (Find(mention.Groups["uuid"].Value) is not { } name)
        {
            return mention.Value;
        }
        name = isPast ? name.Split('@')[0] : name;
        return mention.Value.StartsWith('\'') ? $"'{name}'" : $"disk '{name}'";
    });

    [GeneratedRegex(@"\bvolume (?<uuid>[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})|'(?<uuid>[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})'")]
    private static partial Regex Mention();
}
