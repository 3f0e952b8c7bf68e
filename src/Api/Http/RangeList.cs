using System.Globalization;

namespace OvirtSpm.Api.Http;

/// <summary>The query parameter <c>ranges</c>, such as <c>0-511,z512-1023</c>. The body has the ranges without a z, in order.</summary>
static class RangeList
{
    /// <summary>This many ranges fit into a request line of 8 KiB.</summary>
    public const int MaxRanges = 200;

    public static string Format(IEnumerable<DiskRun> runs) =>
        string.Join(',', runs.Select(run => $"{(run.Zero ? "z" : "")}{run.Start}-{run.End - 1}"));

    /// <exception cref="Refusal">The text is malformed, or a range is out of order or outside the disk.</exception>
    public static List<DiskRun> Parse(string text, long sizeBytes)
    {
        List<DiskRun> runs = [];
        foreach (var range in text.Split(',', StringSplitOptions.TrimEntries))
        {
            var isZero = range.StartsWith('z');
            if (range[(isZero ? 1 : 0)..].Split('-') is not [var from, var to]
                || !long.TryParse(from, NumberStyles.None, CultureInfo.InvariantCulture, out var first)
                || !long.TryParse(to, NumberStyles.None, CultureInfo.InvariantCulture, out var last)
                || first < runs.LastOrDefault().End || last < first || last >= sizeBytes)
            {
                throw Refusal.Invalid($"the range '{range}' is not valid: specify FIRST-LAST, or zFIRST-LAST for zeros, in ascending order "
                    + $"and within the disk's {sizeBytes} bytes.");
            }
            runs.Add(new DiskRun(first, last - first + 1, isZero));
        }
        return runs;
    }
}
