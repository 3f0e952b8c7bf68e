namespace OvirtSpm.DataPath.Nbd.Client;

/// <summary>The data and zero ranges of an export, from its block status. A range of unknown status is treated as data.</summary>
sealed class NbdMap
{
    /// <summary>Bounds memory use if a server reports very fragmented extents.</summary>
    const int MostRuns = 1 << 20;

    const int Step = 1 << 30;

    readonly List<(long End, bool IsData)> runs = [];
    readonly long sizeBytes;

    NbdMap(long sizeBytes) => this.sizeBytes = sizeBytes;

    /// <exception cref="IOException">The connection is gone.</exception>
    public static async Task<NbdMap> ReadAsync(NbdClient client, CancellationToken stop)
    {
        var map = new NbdMap(client.SizeBytes);
        for (var at = 0L; client.HasMap && at < map.sizeBytes && map.runs.Count < MostRuns;)
        {
            var (error, extents) = await client.StatusAsync(at, (int)Math.Min(Step, map.sizeBytes - at), stop);
            if (error != 0 || extents.Sum(extent => (long)extent.LengthBytes) == 0)
            {
                break;
            }
            foreach (var extent in extents)
            {
                at = Math.Min(at + extent.LengthBytes, map.sizeBytes);
                map.Add(at, (extent.State & NbdAllocation.Zero) == 0);
            }
        }
        map.Add(map.sizeBytes, isData: true);
        return map;
    }

    /// <returns>Whether the run at this offset may contain data other than zeros, and where that run ends.</returns>
    public (bool IsData, long EndBytes) RunAt(long offsetBytes)
    {
        var (low, high) = (0, runs.Count - 1);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = runs[middle].End > offsetBytes ? (low, middle) : (middle + 1, high);
        }
        return runs.Count == 0 ? (true, sizeBytes) : (runs[low].IsData, runs[low].End);
    }

    void Add(long end, bool isData)
    {
        if (runs is [.., var last])
        {
            if (end <= last.End)
            {
                return;
            }
            if (last.IsData == isData)
            {
                runs[^1] = (end, isData);
                return;
            }
        }
        runs.Add((end, isData));
    }
}
