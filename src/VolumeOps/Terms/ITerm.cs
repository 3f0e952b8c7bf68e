using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.VolumeOps.Terms;

/// <summary>One term as SPM, from the takeover to the moment the fence closes.</summary>
interface ITerm
{
    PoolFence Fence { get; }

    /// <summary>The metadata's current seqno; null on storage that has none.</summary>
    uint? Seqno { get; }

    /// <summary>Messages for the operator about what the takeover repaired or found invalid.</summary>
    IReadOnlyList<string> Notes { get; }

    /// <summary>
    /// Applies changes until the fence closes, or until <see cref="StopAccepting"/> was called and all accepted changes are done.
    /// </summary>
    Task RunAsync();

    /// <returns>Completes with a reason as soon as a new term should replace this one, or with null if that will not happen.</returns>
    Task<string?> OutdatedAsync(CancellationToken ended) => Task.FromResult<string?>(null);

    void StopAccepting();
}
