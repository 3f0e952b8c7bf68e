using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps.Terms;

/// <summary>A pool as its SPM answers for it. Lives as long as the SPM's term.</summary>
interface ILeadingPool : IWorkingPool
{
    /// <summary>For people, who look often.</summary>
    PoolSpace Space();

    /// <summary>Virtual disks, unfinished ones among them.</summary>
    int VolumeCount { get; }

    /// <inheritdoc cref="VolumeWarnings"/>
    IReadOnlyList<string> Warnings { get; }

    /// <summary>C8: what former SPMs left open, for as long as the term lasts.</summary>
    Task RecoverAsync(CancellationToken stop);

    /// <summary>What can be ended at once; one may wait for the end of another.</summary>
    Task RecoverOnceAsync();

    /// <summary>Says whom people on other machines have to trust.</summary>
    /// <param name="replaces">The pin of the one that it takes the place of; null where there is none.</param>
    Task SetAuthorityAsync(byte[] certificate, string? replaces);

    /// <summary>R11: somebody says that a machine is dead.</summary>
    /// <param name="hosts">All that he may mean.</param>
    Task<ConfirmDeadReply> ConfirmDeadAsync(IReadOnlyList<KnownHost> hosts, string name);

    /// <summary>R19: only for an SPM that is alone in the pool. It keeps its own timeouts until it exits.</summary>
    /// <param name="change">Gets the current values.</param>
    Task SetTimeoutsAsync(Func<PoolTags, PoolTags> change);

    /// <summary>This pool as the one that a volume leaves.</summary>
    IMoveSource Leaving(RequestId id);
}
