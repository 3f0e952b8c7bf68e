using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.VolumeOps.Terms;

/// <summary>How this host takes the pool over, whatever its volumes lie on.</summary>
interface ITakeover
{
    /// <summary>Under the SPM lease, whose version is the fence's epoch.</summary>
    Task<TermStart> BeginAsync(PoolFence fence);

    /// <summary>Walks the reading half of it before it is needed.</summary>
    /// <remarks>Finds a host whose path to the metadata is broken before the role is given to it, and has the code compiled. Believed is nothing of it:
    /// the takeover reads again under its lease (R5).</remarks>
    /// <returns>Why this host could not take the pool over; null when it could.</returns>
    Task<string?> RehearseAsync();

    /// <summary>It serves.</summary>
    void Begun();
}
