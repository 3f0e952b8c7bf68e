using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>The next step of a join.</summary>
internal abstract record JoinEffect
{
    private JoinEffect()
    {
    }

    public sealed record Read : JoinEffect;

    public sealed record Wait(TimeSpan Time) : JoinEffect;

    /// <summary>Read the clock, then write the record that <see cref="HostIdJoin.RecordAt"/> returns for that time.</summary>
    public sealed record Write : JoinEffect;

    public sealed record Done(JoinOutcome Outcome) : JoinEffect;

    public static readonly Read ReadSector = new();
    public static readonly Write WriteSector = new();
}
