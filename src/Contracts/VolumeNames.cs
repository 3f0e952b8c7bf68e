namespace OvirtSpm.Contracts;

/// <summary>Finds the name that belongs to a volume's UUID or a disk's id.</summary>
public sealed class VolumeNames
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
}
