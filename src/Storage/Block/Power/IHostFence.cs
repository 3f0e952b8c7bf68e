namespace OvirtSpm.Storage.Block.Power;

/// <summary>Reliably cuts a host off from the storage.</summary>
interface IHostFence
{
    /// <summary>Whether fencing is configured for the given host.</summary>
    bool Covers(HostRecord host);

    /// <summary>Whether fencing is configured for any host. The others are then expected to have it for this one.</summary>
    bool IsConfigured { get; }

    IReadOnlyList<IPowerLevel> LevelsOf(HostRecord host);

    Task<HostSign> ProbeAsync(HostRecord host);

    /// <summary>R65: sends the request to the host's node.</summary>
    /// <exception cref="Refusal">The node does not answer, or does not know the request.</exception>
    Task<WithdrawReply> WithdrawAsync(HostRecord host, WithdrawRequest request);

    /// <summary>Finds a switch that reports the host's power state, and does not change that state.</summary>
    /// <param name="wrongLevels">R60: these are passed over.</param>
    /// <exception cref="Refusal">No switch answers, or none can fence the host safely.</exception>
    Task<HostSwitch> ReachAsync(HostRecord host, IReadOnlyCollection<int> wrongLevels);
}
