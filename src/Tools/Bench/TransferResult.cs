namespace OvirtSpm.Tools.Bench;

/// <summary>The medians of one operation on one disk.</summary>
/// <param name="Ratio">The time, relative to its own <c>qemu-img convert</c>, plus a SHA-256 for a backup or a restore.</param>
/// <param name="CpuRatio">The CPU time, relative to the same programs.</param>
/// <param name="PeerSeconds">The time of those programs.</param>
/// <param name="StorageBytesPerSecond">The storage's own rate for writing as much data in sequence.</param>
sealed record TransferResult(
    string Disk, string Operation, long DataBytes, TransferCost Cost, double? Ratio, double? CpuRatio, double? PeerSeconds,
    long StorageBytesPerSecond)
{
    /// <returns>A row for the import's peer, one for a single run of <c>sha256sum</c> if any, and one for each operation.</returns>
    public static List<TransferResult> MediansOf(
        string disk, long dataBytes, IReadOnlyList<TransferPair> pairs, TransferCost? sha256sum, IEnumerable<double> rates)
    {
        var rate = (long)Median(rates);
        TransferResult Row(string name, List<TransferCost> costs) => new(disk, name, dataBytes, MedianOf(costs), null, null, null, rate);
        var imports = pairs.Where(one => one.Operation == "import");
        List<TransferResult> rows = [Row("qemu-img convert", [.. imports.Select(one => one.Convert)])];
        if (sha256sum is not null)
        {
            rows.Add(Row("sha256sum", [sha256sum]));
        }
        foreach (var runs in pairs.GroupBy(one => one.Operation))
        {
            var row = Row(runs.Key, [.. runs.Select(one => one.Ours)]);
            var (seconds, cpuSeconds) = (Median(runs.Select(one => one.PeerSeconds)), Median(runs.Select(one => one.PeerCpuSeconds)));
            rows.Add(row with
            {
                Ratio = RatioOf(row.Cost.Seconds, seconds), CpuRatio = RatioOf(row.Cost.CpuSeconds, cpuSeconds), PeerSeconds = seconds,
            });
        }
        return rows;
    }

    static double? RatioOf(double ours, double peer) => peer > 0 ? Math.Round(ours / peer, 2) : null;

    static TransferCost MedianOf(List<TransferCost> costs)
    {
        double Of(Func<TransferCost, double> figure) => Median(costs.Select(figure));
        var flushes = costs.TrueForAll(cost => cost.Flushes is not null) ? (long?)Of(cost => cost.Flushes!.Value) : null;
        return new(
            Of(cost => cost.Seconds), Of(cost => cost.CpuSeconds), (long)Of(cost => cost.ReadBytes), (long)Of(cost => cost.WrittenBytes),
            flushes);
    }

    /// <summary>Of an even number, this is the mean of the middle two, so that neither order of a pair decides it.</summary>
    static double Median(IEnumerable<double> figures)
    {
        var sorted = figures.Order().ToList();
        return Math.Round((sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2, 2);
    }
}
