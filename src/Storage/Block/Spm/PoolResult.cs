namespace OvirtSpm.Storage.Block.Spm;

/// <summary>The outcome of a <see cref="PoolRequest"/>.</summary>
abstract record PoolResult
{
    /// <summary>A description for use in messages.</summary>
    public sealed override string ToString() => this switch
    {
        Done done => $"done in epoch {done.Epoch}",
        Refused refused => refused.Edit.ToString(),
        NotIssued not => $"nothing was written: {not.Why}",
        Unknown unknown => $"it is unknown whether the change took effect: {unknown.Why}",
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    /// <summary>The change is durable in both copies and was acknowledged before the deadline (R1).</summary>
    public sealed record Done(EditOutcome Edit, VolumeGroup Group, ulong Epoch) : PoolResult;

    /// <summary>The change was refused before anything was written.</summary>
    public sealed record Refused(EditOutcome Edit) : PoolResult;

    /// <summary>No metadata header was written, so the change was not committed.</summary>
    public sealed record NotIssued(string Why) : PoolResult;

    /// <summary>
    /// Writes were issued but not confirmed, so the change may still take effect. It must be reported as neither done nor failed (R1, R24).
    /// </summary>
    public sealed record Unknown(string Why) : PoolResult;
}
