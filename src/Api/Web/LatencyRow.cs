namespace OvirtSpm.Api.Web;

/// <summary>A histogram of the watched guests' recent extends. Times are milliseconds.</summary>
/// <param name="Counts">Three buckets per power of ten, from 1 ms to 10 s; the first and the last are open-ended.</param>
sealed record LatencyRow(int[] Counts, double Median, double Longest)
{
    const int Buckets = 12;

    public static LatencyRow Of(IEnumerable<GuestReply> guests)
    {
        var sorted = guests.SelectMany(guest => guest.Disks).SelectMany(disk => disk.LatenciesMilliseconds.TakeLast(100)).Order().ToList();
        var counts = new int[Buckets];
        sorted.ForEach(time => counts[(int)Math.Clamp(3 * Math.Log10(time), 0, Buckets - 1)]++);
        return new LatencyRow(counts, sorted.ElementAtOrDefault(sorted.Count / 2), sorted.LastOrDefault());
    }
}
