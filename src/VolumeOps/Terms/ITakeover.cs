using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.VolumeOps.Terms;

/// <summary>Port: takes over the pool as SPM. Each kind of shared storage implements it.</summary>
interface ITakeover
{
    /// <summary>Why this host must not become the SPM; null if it may.</summary>
    string? WhyUnfit => null;

    /// <summary>Starts a term. The caller holds the SPM lease, whose version is the fence's epoch.</summary>
    Task<TermStart> BeginAsync(PoolFence fence);

    /// <summary>Performs the reads of a takeover in advance, as a dry run.</summary>
    /// <remarks>
    /// This detects a broken path to the metadata before the role is handed to this host, and JIT-compiles the code. The results are
    /// discarded: the real takeover reads again under its lease (R5).
    /// </remarks>
    /// <returns>Why this host could not take the pool over; null when it could.</returns>
    Task<string?> RehearseAsync();

    /// <summary>Called when the new term starts serving requests.</summary>
    void Begun();
}
