namespace OvirtSpm.Storage.Block.Spm;

/// <summary>How one request ended. Exactly one of these kinds.</summary>
abstract record PoolResult
{
    /// <summary>For people: messages have it inside.</summary>
    public sealed override string ToString() => this switch
    {
        Done done => $"done in epoch {done.Epoch}",
        Refused refused => refused.Edit.ToString(),
        NotIssued not => $"nothing was written: {not.Why}",
        Unknown unknown => $"it is unknown whether the change took effect: {unknown.Why}",
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    /// <summary>The change is durable in both copies and was acknowledged under a deadline that still held (R1).</summary>
    public sealed record Done(EditOutcome Edit, VolumeGroup Group, ulong Epoch) : PoolResult;

    /// <summary>The change was refused before anything was written.</summary>
    public sealed record Refused(EditOutcome Edit) : PoolResult;

    /// <summary>No byte of it was issued.</summary>
    public sealed record NotIssued(string Why) : PoolResult;

    /// <summary>Bytes were issued and not proven durable: it may appear, or not. Nobody is told "done" or "failed" (R1, R24).</summary>
    public sealed record Unknown(string Why) : PoolResult;
}
