namespace OvirtSpm.Tests.Shared;

/// <summary>qemu-io commands that fragment an image as a file system does, to about 1.5 times the data.</summary>
static class TrimCycles
{
    /// <summary>Each cycle writes two files side by side, trims one, rewrites it in larger requests, and verifies both.</summary>
    /// <param name="mebibytes">A multiple of 8.</param>
    public static IEnumerable<string> Commands(int mebibytes, int cycles)
    {
        var half = mebibytes << 9;
        for (var cycle = 1; cycle <= cycles; cycle++)
        {
            var request = 256 << cycle % 3;
            yield return $"discard -q 0 {mebibytes}M";
            for (var at = 0; at < half; at += request)
            {
                yield return $"write -q -P {cycle} {at}k {request}k";
                yield return $"write -q -P 255 {half + at}k {request}k";
            }
            yield return $"discard -q {half}k {half}k";
            for (var at = 0; at < half; at += 4 * request)
            {
                yield return $"write -q -P {cycle} {half + at}k {4 * request}k";
            }
            yield return $"read -q -P {cycle} 0 {mebibytes}M";
        }
    }
}
