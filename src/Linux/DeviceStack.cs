namespace OvirtSpm.Linux;

/// <summary>
/// Finds the devices below a device in sysfs: a partition's disk, the members of device-mapper and md devices, and a loop device's file.
/// </summary>
/// <param name="sysfs">The root of sysfs; tests substitute another tree.</param>
sealed class DeviceStack(string sysfs = "/sys")
{
    /// <summary>A generous limit on the layers visited, since the tree can change while it is read.</summary>
    const int Deepest = 32;

    /// <summary>Returns why two devices cannot be in the same domain, or null if they can.</summary>
    /// <remarks>
    /// A device stacked on another device of the domain shares its extents, so writes to it would overwrite volumes. The same disk under a
    /// second name is not reported here; it is recognized by its label.
    /// </remarks>
    public string? Overlap(string path, string other)
    {
        var (mine, its) = (Below(path), Below(other));
        if (mine.Count == 0 || its.Count == 0 || mine[0].Identity == its[0].Identity)
        {
            return null;
        }
        return mine.Any(layer => layer.Identity == its[0].Identity) ? $"it is stacked on {other}, a device of this domain"
            : its.Any(layer => layer.Identity == mine[0].Identity) ? $"{other}, a device of this domain, is stacked on it"
            // Partitions of one disk are disjoint, but loop devices on one file may overlap.
            : mine.Any(layer => layer.IsFile && its.Contains(layer)) ? $"it is backed by the same file as {other}, a device of this domain"
            : null;
    }

    /// <summary>Returns the multipath device that has this device as one of its paths, or null.</summary>
    public string? MultipathOver(string path)
    {
        try
        {
            if (Identity(path) is not ("device", var number))
            {
                return null;
            }
            return Directory.GetDirectories($"{sysfs}/dev/block/{number}/holders")
                .Where(holder => Sysfs.MultipathWwid(holder) is not null).Select(Sysfs.MapperPath).FirstOrDefault();
        }
        catch (Exception unknown) when (unknown is IOException or UnauthorizedAccessException)
        {
            return null; // no sysfs, or no holders
        }
    }

    /// <summary>The device itself, followed by all layers below it.</summary>
    List<Layer> Below(string path)
    {
        var layers = new List<Layer>();
        Add(layers, Identity(path));
        return layers;
    }

    void Add(List<Layer> layers, (string Kind, string Number)? what)
    {
        if (what is not { } found || layers.Count == Deepest || layers.Any(layer => layer.Identity == found))
        {
            return;
        }
        layers.Add(new Layer(found, found.Kind == "file"));
        if (found.Kind == "file")
        {
            // Add the device of its file system. Anonymous device numbers (btrfs, overlayfs) are skipped.
            AddDevice(layers, found.Number[..found.Number.LastIndexOf(':')]);
            return;
        }
        var directory = $"{sysfs}/dev/block/{found.Number}";
        foreach (var slave in Entries($"{directory}/slaves"))
        {
            AddDevice(layers, Sysfs.Text($"{slave}/dev"));
        }
        if (File.Exists($"{directory}/partition"))
        {
            AddDevice(layers, Sysfs.Text($"{directory}/../dev"));
        }
        if (Sysfs.Text($"{directory}/loop/backing_file") is { } file)
        {
            Add(layers, Identity(file));
        }
    }

    void AddDevice(List<Layer> layers, string? number)
    {
        if (number is not null && Directory.Exists($"{sysfs}/dev/block/{number}"))
        {
            Add(layers, ("device", number));
        }
    }

    static IEnumerable<string> Entries(string directory) => Directory.Exists(directory) ? Directory.GetFileSystemEntries(directory) : [];

    static (string Kind, string Number)? Identity(string path) => DeviceOpening.IdentityOf(path).Split(' ', 2) is [("device" or "file") and var kind, var number] ? (kind, number) : null;

    readonly record struct Layer((string Kind, string Number) Identity, bool IsFile);
}
