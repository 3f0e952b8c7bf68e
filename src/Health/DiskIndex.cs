namespace OvirtSpm.Health;

/// <summary>The domain's volumes, arranged once for the questions of many verdicts.</summary>
sealed class DiskIndex
{
    readonly Dictionary<string, VolumeReply> byVolume;
    readonly ILookup<int?, VolumeReply> byHost;

    public DiskIndex(IReadOnlyList<VolumeReply> volumes)
    {
        Names = new VolumeNames(volumes);
        Tops = [.. DiskSummary.Of(volumes).Select(disk => disk.Top)];
        byVolume = Tops.ToDictionary(top => top.Volume);
        Tops.ToList().ForEach(top => byVolume.TryAdd(top.DiskId, top));
        byHost = Tops.Where(top => top.Role != "template")
            .SelectMany(top => ActiveHost.Of(top), (top, user) => (user.HostId, Top: top))
            .ToLookup(one => one.HostId, one => one.Top);
    }

    public VolumeNames Names { get; }

    /// <summary>The top volume of each disk.</summary>
    public IReadOnlyList<VolumeReply> Tops { get; }

    public static string NameOf(VolumeReply top) => top.Alias ?? top.Volume;

    /// <param name="volume">A top volume, or the id of its disk.</param>
    public VolumeReply? Find(string volume) => byVolume.GetValueOrDefault(volume);

    /// <summary>The names of the disks that are active on a host.</summary>
    /// <param name="reports">They are newer than the listing, and may show that another host has taken a disk over since.</param>
    public List<string> ActiveOn(int hostId, IEnumerable<HostReport>? reports = null)
    {
        var taken = (reports ?? []).SelectMany(report => report.Status.Active.Where(active => !active.ReadOnly)
            .Select(active => Find(active.Volume)).Except(byHost[report.Status.HostId]));
        return [.. byHost[hostId].Except(taken).OfType<VolumeReply>().Select(NameOf).Distinct()];
    }
}
