namespace OvirtSpm.VolumeOps.Recovery;

/// <summary>Completes or rolls back interrupted operations of one kind.</summary>
/// <remarks>
/// A rule decides from the volume's actual state, never from recorded progress: any step may or may not have taken effect, and the rule
/// itself may have been interrupted. It must be idempotent.
/// </remarks>
interface IRecoveryRule
{
    OperationKind Kind { get; }

    /// <exception cref="Refusal">The operation cannot be finished yet. It stays open and is retried.</exception>
    /// <exception cref="IOException">The storage failed. The operation stays open and is retried.</exception>
    Task<OperationOutcome> EndAsync(JournalRecord.Begun operation);
}
