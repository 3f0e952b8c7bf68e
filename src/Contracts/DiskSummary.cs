namespace OvirtSpm.Contracts;

/// <summary>A disk or a template, with its snapshots. Derived from the volume list, so it works with every node and storage kind.</summary>
/// <param name="Top">The volume that a guest writes to.</param>
/// <param name="Snapshots">The snapshots, newest first. One that several disks are based on is listed under each of them.</param>
public sealed record DiskSummary(VolumeReply Top, IReadOnlyList<VolumeReply> Snapshots)
{
    public string Name => Top.Alias ?? Top.Volume;

    /// <summary>The space allocated to the disk and its snapshots, excluding its template.</summary>
    public long UsedBytes => Top.AllocatedBytes + Snapshots.Sum(snapshot => snapshot.AllocatedBytes);

    /// <summary>The UUIDs of the top, and of the snapshots that do not belong to another disk.</summary>
    internal List<string> OwnVolumes =>
        [.. Snapshots.Where(snapshot => snapshot.Disk is null || snapshot.Disk == Top.Disk).Append(Top).Select(one => one.Volume)];

    public IReadOnlyList<string> Hosts => HostsOf(Top);

    public IReadOnlyList<string> Problems =>
        [.. Top.Problems, .. Snapshots.SelectMany(one => one.Problems.Select(problem => $"snapshot '{SnapshotName(one)}': {problem}"))];

    /// <summary>Where a volume is active, without the host ids.</summary>
    public static IReadOnlyList<string> HostsOf(VolumeReply volume) =>
        [.. ActiveHost.Of(volume).Select(user => user.Describe(withHostId: false))];

    public static string SnapshotName(VolumeReply snapshot) =>
        snapshot.Alias is { } alias ? alias[(alias.LastIndexOf('@') + 1)..] : snapshot.Volume;

    public static IReadOnlyList<DiskSummary> Of(IReadOnlyList<VolumeReply> volumes)
    {
        var layers = volumes.Where(volume => volume.Role == "internal").ToLookup(volume => volume.Volume);
        HashSet<string> listed = [.. volumes.Where(one => one.Scratch == true || one.Guest is not null).Select(one => one.Volume)];
        List<DiskSummary> disks = [];
        // Internal volumes come last: one that no disk reaches is in a damaged chain, and must not disappear.
        foreach (var top in volumes.OrderBy(volume => volume.Role == "internal").Where(volume => listed.Add(volume.Volume)))
        {
            List<VolumeReply> chain = [top];
            while (layers[chain[^1].Parent ?? ""].FirstOrDefault() is { } parent && !chain.Contains(parent))
            {
                chain.Add(parent);
                listed.Add(parent.Volume);
            }
            disks.Add(new DiskSummary(top, chain[1..]));
        }
        return [.. disks.OrderBy(disk => disk.Name, StringComparer.OrdinalIgnoreCase)];
    }
}
