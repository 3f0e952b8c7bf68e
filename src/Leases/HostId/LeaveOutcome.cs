namespace OvirtSpm.Leases.HostId;

/// <summary>The result of releasing a host id.</summary>
public abstract record LeaveOutcome
{
    private LeaveOutcome()
    {
    }

    /// <summary>The sector is marked free, so other hosts need not wait.</summary>
    public sealed record Left : LeaveOutcome;

    /// <summary>The host id is left to expire: others wait until it is provably dead.</summary>
    public sealed record LeftToExpire(string Why) : LeaveOutcome;
}
