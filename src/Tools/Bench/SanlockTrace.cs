using System.Globalization;
using System.Text.RegularExpressions;

namespace OvirtSpm.Tools.Bench;

/// <summary>Extracts the I/O requests for one file, in order, from the output of <c>strace -y</c>.</summary>
static partial class SanlockTrace
{
    /// <exception cref="FormatException">A request on the file cannot be parsed. Skipping it would give a wrong count.</exception>
    public static IReadOnlyList<LeaseIoRecord> Read(IEnumerable<string> lines, string path)
    {
        var ios = new List<LeaseIoRecord>();
        foreach (var line in lines.Where(line => line.Contains($"<{path}>", StringComparison.Ordinal)))
        {
            var requests = Submitted().Matches(line);
            if (requests.Count == 0)
            {
                throw new FormatException($"cannot parse a request in the strace output: {line}");
            }
            ios.AddRange(requests.Where(request => request.Groups["path"].Value == path).Select(request => new LeaseIoRecord(
                request.Groups["kind"].Value == "PWRITE", Number(request.Groups["offset"]), Number(request.Groups["bytes"]))));
        }
        return ios;
    }

    /// <summary>Assigns the requests to lease operations by their offsets, ignoring those of the join.</summary>
    /// <param name="areaBytes">The lockspace's size, which is also the resource's offset.</param>
    /// <returns>Null when an operation is not complete.</returns>
    public static LeaseCost? Sort(IReadOnlyList<LeaseIoRecord> ios, long areaBytes)
    {
        // Joining reads single sectors. A renewal starts with a read of the whole lockspace and ends with a write.
        var lockspace = ios.Where(io => io.OffsetBytes < areaBytes).SkipWhile(io => io.IsWrite || io.LengthBytes < areaBytes).ToList();
        var renewals = lockspace.Take(lockspace.FindLastIndex(io => io.IsWrite) + 1).ToList();
        // Both an acquire and a release end with a write of the leader record.
        var resource = ios.Where(io => io.OffsetBytes >= areaBytes).ToList();
        var acquired = resource.FindIndex(io => io.IsWrite && io.OffsetBytes == areaBytes);
        var released = acquired < 0 ? -1 : resource.FindIndex(acquired + 1, io => io.IsWrite && io.OffsetBytes == areaBytes);
        return renewals.Count == 0 || released < 0 ? null : new LeaseCost(
            IoCost.Of(renewals, renewals.Count(io => io.IsWrite)), IoCost.Of(resource[..(acquired + 1)], 1), IoCost.Of(resource[(acquired + 1)..(released + 1)], 1));
    }

    static long Number(Group digits) => long.Parse(digits.Value, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"IOCB_CMD_(?<kind>PREAD|PWRITE), aio_fildes=\d+<(?<path>[^>]*)>, aio_buf=.*?, aio_nbytes=(?<bytes>\d+), aio_offset=(?<offset>\d+)")]
    private static partial Regex Submitted();
}
