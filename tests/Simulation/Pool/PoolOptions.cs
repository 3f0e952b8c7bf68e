namespace OvirtSpm.Simulation.Pool;

/// <summary>What one world of whole nodes is like.</summary>
/// <param name="WatchdogTimeoutSeconds">What the pool's tags say; a host that hangs without a watchdog is not reset all the same.</param>
/// <param name="Weakness">With any, the weaker promise is checked: late writes harm one copy, and nothing acknowledged is lost.</param>
internal sealed record PoolOptions(
    int Hosts = 3, int IoTimeoutSeconds = 1, int WatchdogTimeoutSeconds = 3, PoolWeakness Weakness = PoolWeakness.None)
{
    /// <summary>R25: the kernel kills a program at its deadline.</summary>
    public bool HasKillTimer { get; init; }

    /// <summary>Writes of votes that are answered and not there, or elsewhere; old answers (<see cref="StrayIo"/>).</summary>
    public bool HasStrayIo { get; init; }

    /// <summary>Hosts know whom they reach over the network (<see cref="SimSight"/>).</summary>
    public bool HasProbes { get; init; }

    /// <summary>The pool has quick takeover, a small metadata ring, and fence agents.</summary>
    public bool IsQuick { get; init; }

    /// <summary>R55: a scripted upload (<see cref="UploadScenario"/>) takes the place of the random faults.</summary>
    public bool HasUploads { get; init; }

    /// <summary>R57: a revert or a late write (<see cref="RevertScenario"/>) takes the place of the random faults.</summary>
    public bool HasReverts { get; init; }

    /// <summary>R40: a fenced host that returns (<see cref="WrongFenceScenario"/>) takes the place of the random faults.</summary>
    public bool HasWrongFences { get; init; }

    /// <summary>R59: the nodes watch each other's power, once the world has a controller.</summary>
    public bool WatchesPower { get; init; }

    /// <summary>R64: every host promises that its networks are separate.</summary>
    public bool HasSeparateNetworks { get; init; }

    /// <summary>R65: a host whose reads fail withdraws on request.</summary>
    public bool Withdraws { get; init; }

    /// <summary>R36: this host does not say that it spares a deposed SPM.</summary>
    public int? SparesNothing { get; init; }

    /// <summary>Hosts defer to a preferred one in an election. Their handover notices are lost.</summary>
    public bool HasPreferences { get; init; }

    /// <summary>Hosts have one; its timeout is the pool's.</summary>
    public bool HasWatchdog { get; init; }
}
