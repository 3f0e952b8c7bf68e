namespace OvirtSpm.DataPath;

/// <summary>The result of deactivating a volume.</summary>
public abstract record DeactivateOutcome
{
    /// <summary>
    /// R8: all of this host's writes to the volume have completed, so it does not prevent the extents from being reallocated.
    /// </summary>
    public sealed record Returned : DeactivateOutcome;

    /// <summary>A process on this host has the volume open, so it stays active.</summary>
    public sealed record Open : DeactivateOutcome;

    /// <summary>
    /// Some writes are stuck in the kernel. No new I/O starts, but the volume must stay in the activation map until
    /// <paramref name="AllReturned"/> completes.
    /// </summary>
    public sealed record StillWriting(int Writes, Task AllReturned) : DeactivateOutcome;
}
