using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps.Terms;

/// <summary>The pool as served by its SPM. An instance lasts for one term.</summary>
interface ILeadingPool : IWorkingPool
{
    /// <summary>The pool's space, for status displays that poll it frequently.</summary>
    PoolSpace Space();

    /// <summary>The number of volumes, including unfinished ones.</summary>
    int VolumeCount { get; }

    /// <summary>The volumes for the metrics. The call does not wait for I/O.</summary>
    IReadOnlyList<VolumeInfo> SampleVolumes();

    /// <inheritdoc cref="VolumeWarnings"/>
    IReadOnlyList<WarningReply> Warnings { get; }

    /// <summary>C8: recovers the operations that former SPMs left open. Runs until the term ends.</summary>
    Task RecoverAsync(CancellationToken stop);

    /// <summary>The SPM's periodic checks. Called every few seconds, one call at a time.</summary>
    Task TendAsync();

    /// <summary>Recovers the open operations that can be finished without waiting, and returns.</summary>
    Task RecoverOnceAsync();

    /// <summary>Stores the certificate of the pool's CA, which remote clients must trust.</summary>
    /// <param name="replaces">The pin of the CA that is being replaced; null if there is none.</param>
    Task SetAuthorityAsync(byte[] certificate, string? replaces);

    /// <summary>R11: accepts an operator's confirmation that a host is dead.</summary>
    /// <param name="hosts">The hosts that match the operator's request; there must be exactly one.</param>
    Task<ConfirmDeadReply> ConfirmDeadAsync(IReadOnlyList<KnownHost> hosts, string name);

    /// <summary>
    /// R19: changes the pool's timeouts. The SPM must be the only host in the pool, and keeps its old timeouts until it exits.
    /// </summary>
    /// <param name="change">Computes the new values from the current ones.</param>
    Task SetTimeoutsAsync(Func<PoolTags, PoolTags> change);

    /// <summary>This pool as the source of a move.</summary>
    IMoveSource Leaving(RequestId id);
}
