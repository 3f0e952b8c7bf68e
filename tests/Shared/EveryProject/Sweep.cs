namespace OvirtSpm.Tests.Shared;

/// <summary>
/// A test of many seeds or crash points runs twice: a sample in the default tier, and all of them in the suite that its trait
/// <c>sweep</c> names.
/// </summary>
static class Sweep
{
    static bool IsWhole
    {
        get
        {
            // A theory's data is read before its test begins.
            var hasSuite = TestContext.Current.Test?.Traits.ContainsKey("sweep") ?? true;
            Assert.True(hasSuite, "No suite would run the whole sweep. Add [Trait(\"sweep\", \"SUITE\")] to the test.");
            return Environment.GetEnvironmentVariable("SPM_SWEEPS") == "whole";
        }
    }

    /// <summary>The number of seeds or cases.</summary>
    public static int Count(int sample, int whole) => IsWhole ? whole : sample;

    /// <summary>The number of seeds of a random walk, which <c>SPM_SEEDS</c> overrides.</summary>
    public static int Seeds(int sample, int whole) =>
        int.TryParse(Environment.GetEnvironmentVariable("SPM_SEEDS"), out var count) ? count : Count(sample, whole);

    /// <summary>The distance from one crash point to the next. A prime does not fall in step with requests that repeat.</summary>
    public static int Stride(int sample) => IsWhole ? 1 : sample;
}
