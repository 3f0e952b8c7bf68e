using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>The result of an attempt to acquire a host id.</summary>
public abstract record JoinOutcome
{
    private JoinOutcome()
    {
    }

    /// <summary>A description for use inside messages.</summary>
    public sealed override string ToString() => this switch
    {
        Joined => "the host id is held",
        Busy busy => $"it is in use by '{busy.Holder}': {busy.Why}",
        Refused refused => $"{refused.Text} (byte {refused.SectorOffsetBytes} of the lease area)",
        IoFailed failed => failed.Text,
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    /// <summary>The host id is ours until <see cref="LeaseKeeper.Deadline"/>; renewing must begin now.</summary>
    public sealed record Joined(ulong Generation) : JoinOutcome;

    /// <summary>Another live host uses this host id.</summary>
    public sealed record Busy(string Holder, ulong Generation, string Why) : JoinOutcome;

    /// <summary>The host id's sector is invalid or unsupported.</summary>
    /// <param name="SectorOffsetBytes">The offset of that sector in the lease area.</param>
    public sealed record Refused(RecordError Error, long SectorOffsetBytes, string Text) : JoinOutcome;

    /// <summary>The storage did not answer in time or failed. A write of ours may still land; nothing was granted.</summary>
    public sealed record IoFailed(string Text) : JoinOutcome;
}
