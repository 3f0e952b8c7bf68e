namespace OvirtSpm.Tools.Demo;

static class Percentile
{
    /// <summary>Returns the nearest-rank percentile for a share from 0 to 1, or null if there are no values.</summary>
    public static double? Of(IReadOnlyList<double> values, double share)
    {
        if (values.Count == 0)
        {
            return null;
        }
        var sorted = values.Order().ToArray();
        return Math.Round(sorted[Math.Clamp((int)Math.Ceiling(share * sorted.Length) - 1, 0, sorted.Length - 1)], 3);
    }
}
