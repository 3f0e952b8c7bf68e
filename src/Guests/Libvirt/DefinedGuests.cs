namespace OvirtSpm.Guests.Libvirt;

/// <summary>Finds the libvirt domains of this host that name a disk, whether they run or not.</summary>
static class DefinedGuests
{
    const string Definitions = "/etc/libvirt/qemu";

    /// <remarks>This reads libvirt's files, which also works while its daemon is stopped.</remarks>
    public static List<string> Using(DiskSummary disk)
    {
        // The content that a restore has replaced shares its image with the disk.
        var own = VolumePart.Of(disk.Top) == VolumePart.Retired ? disk.Top.Volume : disk.Top.Disk ?? disk.Top.Image;
        var snapshots = disk.Snapshots.Where(snapshot => snapshot.Disk == disk.Top.Disk);
        string[] uuids = [own, disk.Top.Volume, .. snapshots.Select(snapshot => snapshot.Volume)];
        try
        {
            // Device-mapper doubles the dashes of a UUID.
            return [.. (Directory.Exists(Definitions) ? Directory.GetFiles(Definitions, "*.xml") : []).Order()
                .Where(file => uuids.Any(File.ReadAllText(file).Replace("--", "-", StringComparison.Ordinal).Contains))
                .Select(file => Path.GetFileNameWithoutExtension(file))];
        }
        catch (UnauthorizedAccessException denied)
        {
            throw Refusal.Unavailable($"libvirt's definitions cannot be read: {denied.Message}");
        }
    }
}
