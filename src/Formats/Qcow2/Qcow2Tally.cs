namespace OvirtSpm.Formats.Qcow2;

/// <summary>Refcounts as they are stored and as they should be, cluster by cluster.</summary>
internal sealed class Qcow2Tally(Qcow2Image image) : IQcow2References
{
    private const int MostFindings = 20;
    private readonly ushort[] stored = new ushort[image.Clusters], counted = new ushort[image.Clusters];

    public long Corruptions { get; private set; }

    public long Leaks { get; private set; }

    public long Allocated { get; private set; }

    public long Compressed { get; private set; }

    /// <summary>The number of clusters up to and including the last that is referenced or has a nonzero refcount.</summary>
    public long Last { get; private set; }

    public List<string> Findings { get; } = [];

    public long Try(Func<long> read)
    {
        try
        {
            return read();
        }
        catch (Qcow2Refused refused)
        {
            Wrong(refused.Fault, refused.Message);
            return 0;
        }
    }

    public void Store(long first, ReadOnlySpan<byte> block)
    {
        var count = Math.Clamp(stored.Length - first, 0, image.Header.RefcountBlockEntries);
        for (var i = 0; i < count; i++)
        {
            stored[first + i] = (ushort)Math.Min(ushort.MaxValue, Qcow2RefcountBlock.Get(block, image.Header.RefcountOrder, i));
        }
    }

    public void Uses(long offsetBytes, long lengthBytes, bool? copied = null)
    {
        if (lengthBytes <= 0)
        {
            return;
        }
        var first = offsetBytes >> image.Header.ClusterBits;
        if (offsetBytes > long.MaxValue - lengthBytes || (offsetBytes + lengthBytes - 1) >> image.Header.ClusterBits >= counted.Length)
        {
            Wrong(Qcow2Fault.Truncated, $"{lengthBytes} bytes at {offsetBytes} are beyond its end at {image.SizeBytes}");
            return;
        }
        for (var at = first; at <= (offsetBytes + lengthBytes - 1) >> image.Header.ClusterBits; at++)
        {
            counted[at] += (ushort)(counted[at] < ushort.MaxValue ? 1 : 0);
        }
        if (copied is { } isCopied && isCopied != (stored[first] == 1))
        {
            // COPIED permits writing in place, which with a refcount above 1 would modify a snapshot.
            Wrong(Qcow2Fault.BadEntry,
                $"the entry for the cluster at {offsetBytes} indicates that its refcount is {(isCopied ? "" : "not ")}1, but it is " +
                $"{stored[first]}");
        }
    }

    public void Maps(bool compressed)
    {
        Allocated++;
        Compressed += compressed ? 1 : 0;
    }

    public void Wrong(Qcow2Fault fault, string what)
    {
        Corruptions++;
        AddFinding(what);
    }

    public void Compare()
    {
        for (var i = 0; i < counted.Length; i++)
        {
            if (counted[i] > stored[i])
            {
                Wrong(Qcow2Fault.BadEntry, $"cluster {i} is used {counted[i]} times, but its refcount is {stored[i]}");
            }
            else if (counted[i] < stored[i])
            {
                Leaks++;
                AddFinding($"cluster {i} has refcount {stored[i]} but is used {counted[i]} times: it is leaked");
            }
            Last = counted[i] > 0 || stored[i] > 0 ? i + 1 : Last;
        }
    }

    private void AddFinding(string what)
    {
        if (Findings.Count < MostFindings)
        {
            Findings.Add(what);
        }
    }
}
