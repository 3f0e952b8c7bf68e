namespace OvirtSpm.Storage.Block.Spm;

/// <summary>The result of probing a host's network address.</summary>
enum HostSign
{
    Silent,

    /// <summary>The host's node replies, but does not hold its host id.</summary>
    HasLostStorage,

    /// <summary>The host responds in any other way, including by refusing the connection.</summary>
    Answers,
}

/// <summary>Reliably cuts a host off from the storage.</summary>
interface IHostFence
{
    /// <summary>Whether fencing is configured for the given host.</summary>
    bool Covers(HostRecord host);

    /// <summary>Checks the configuration without changing the host's state.</summary>
    /// <exception cref="Refusal">The host cannot be fenced safely.</exception>
    Task CheckAsync(HostRecord host);

    Task<HostSign> ProbeAsync(HostRecord host);

    /// <summary>Whether the agent reports that the host has no power; false if it cannot tell.</summary>
    Task<bool> IsOffAsync(HostRecord host);

    /// <summary>Returns when no write of the host's current boot can be issued any more.</summary>
    /// <exception cref="Refusal">The fencing could not be confirmed.</exception>
    Task FenceAsync(HostRecord host);

    /// <summary>Powers the host on again.</summary>
    /// <exception cref="Refusal">The host remains fenced.</exception>
    Task UnfenceAsync(HostRecord host);
}
