using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Block.Activation.Mapped.Tail;

/// <summary>The next action on a volume's <see cref="TailStack"/>.</summary>
internal enum TailStep
{
    Nothing,

    /// <summary>Ask the SPM for space.</summary>
    Ask,

    /// <summary>Map the guest's device directly to the volume up to the current end, and remove the bypassed gates and holds.</summary>
    Reshape,

    /// <summary>
    /// Release the held requests into the reserve, and stop holding. The guest then gets ENOSPC at the end of its device, and pauses.
    /// </summary>
    Drop,

    /// <summary>Fail the held reads, and suspend the hold again.</summary>
    FailReads,

    /// <summary>In standby, fail the held requests that cannot belong to a migration's switchover.</summary>
    FailStray,
}

/// <summary>The polled state of a <see cref="TailStack"/>, from which the next step is decided.</summary>
/// <param name="Waiting">The requests that are held beyond the end, as counted by the last gate.</param>
/// <param name="WaitedFor">How long writes have been held continuously, or reads if no write is held.</param>
/// <param name="IsShaped">
/// The guest's map leads directly to the volume up to the current end, and beyond it to the current gate, if any.
/// </param>
/// <param name="IsDropped">Nothing is held: requests beyond the end fail.</param>
/// <param name="Reshaping">How long the guest's map has been waiting to switch tables; null if no reshape is running.</param>
/// <param name="PoolFull">The SPM has reported a full pool since the wait began.</param>
internal sealed record TailState(
    InFlight Waiting, TimeSpan WaitedFor, bool IsShaped, bool IsDropped, TimeSpan? Reshaping, bool IsAsking, bool PoolFull)
{
    /// <summary>
    /// How long a held request may block a reshape. A write that arrives between the poll and the table switch blocks the switch, and with
    /// it all guest I/O. This is longer than a typical extend, so such a write usually succeeds.
    /// </summary>
    private static readonly TimeSpan ReshapeTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// G4: QEMU's first request at a switchover (a write on the destination, a read on the source) waits without a limit.
    /// </summary>
    public TailStep NextInStandby(TimeSpan holdLimit, bool holdsReads) =>
        !Waiting.IsNone && WaitedFor >= holdLimit && (holdsReads ? Waiting.Reads : Waiting.Writes) == 0 ? TailStep.FailStray
            : TailStep.Nothing;

    public TailStep Next(TimeSpan holdLimit)
    {
        // R16: reload the guest's map only while nothing is held. The reload would wait for the held request, and block all guest I/O.
        if (Reshaping is null && !IsShaped && (IsDropped || Waiting.IsNone))
        {
            return TailStep.Reshape;
        }
        if (IsDropped || Waiting.IsNone)
        {
            return TailStep.Nothing;
        }
        // C7, R31: bound the time that a request is held, and the time that it blocks other I/O.
        var isLate = WaitedFor >= holdLimit || Reshaping >= ReshapeTimeout;
        if (Waiting.Writes == 0)
        {
            // R47: reads beyond the end never cause an extend, and the host's scanners issue them to one map after another.
            return isLate || (WaitedFor > TimeSpan.Zero && !IsAsking) ? TailStep.FailReads : TailStep.Nothing;
        }
        // R15: without an extend, the held writes are released into the reserve.
        return isLate || PoolFull ? TailStep.Drop : IsAsking ? TailStep.Nothing : TailStep.Ask;
    }
}
