using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.VolumeOps.Terms;

/// <summary>One term as SPM, from the takeover to the moment the fence closes.</summary>
interface ITerm
{
    PoolFence Fence { get; }

    /// <summary>Of the metadata, where they have one text that counts its commits.</summary>
    uint? Seqno { get; }

    /// <summary>What the takeover found and put right, or does not believe, for people.</summary>
    IReadOnlyList<string> Notes { get; }

    /// <summary>Changes the pool until the fence closes, or until no more is accepted and all that was is done.</summary>
    Task RunAsync();

    /// <returns>Why a new term should replace this one, as soon as it should; null if there will be no reason.</returns>
    Task<string?> OutdatedAsync(CancellationToken ended) => Task.FromResult<string?>(null);

    void StopAccepting();
}
