using OvirtSpm.Leases;

namespace OvirtSpm.SanlockCompatibility;

/// <summary>T = 2 s, because a loaded machine may miss a deadline of 8 s; W = 60 s, because sanlock 3.8.5 knows no other.</summary>
internal static class Arithmetic
{
    public const int T = 2;

    public static LeaseTiming Timing { get; } = new(TimeSpan.FromSeconds(T), TimeSpan.FromSeconds(60));

    /// <summary>Not before 8 T + W and what comes on top. The T in the dead host's record decides how late.</summary>
    /// <param name="dead">Has watched the dead host's renewals.</param>
    public static void AssertNotEarly(string what, RenewalWatch dead, TimeSpan onTop = default)
    {
        var took = RenewalWatch.Now - dead.LastRenewalAfter;
        var due = Timing.HostDead + onTop;
        TestContext.Current.TestOutputHelper?.WriteLine($"{what}: {took.TotalSeconds:0.00} s after the last renewal; 8 T + W{(onTop > TimeSpan.Zero ? " + 2 T" : "")} = {due.TotalSeconds:0} s");
        Assert.True(took >= due, $"{what} after {took}, before {due}");
        Assert.Equal(T, dead.IoTimeoutSeconds);
    }
}
