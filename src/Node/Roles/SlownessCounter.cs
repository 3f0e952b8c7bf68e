namespace OvirtSpm.Node.Roles;

/// <summary>Counts slow and normal operations, with hysteresis, to decide whether a host is unhealthy.</summary>
/// <remarks>
/// A host becomes unhealthy when the slow operations lead by <see cref="SickAt"/>, and recovers only when the count is back at 0.
/// Occasional slow writes, even every second one, change nothing, so the state does not flap.
/// </remarks>
readonly record struct SlownessCounter(int Bad, bool IsSick)
{
    public const int SickAt = 4;

    public SlownessCounter After(bool bad)
    {
        var now = bad ? Math.Min(Bad + 1, SickAt) : Math.Max(Bad - 1, 0);
        return new SlownessCounter(now, now == SickAt || (IsSick && now > 0));
    }
}
