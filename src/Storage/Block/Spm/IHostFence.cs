namespace OvirtSpm.Storage.Block.Spm;

/// <summary>What a host's address says about it.</summary>
enum HostSign
{
    Silent,

    /// <summary>Its node replies, but does not hold its host id.</summary>
    HasLostStorage,

    /// <summary>Anything else; a refused connection is an answer, too.</summary>
    Answers,
}

/// <summary>Cuts a host off from the storage, for certain.</summary>
interface IHostFence
{
    /// <summary>Whether this host has the means to fence that one.</summary>
    bool Covers(HostRecord host);

    /// <summary>Checks the configuration without changing the host's state.</summary>
    /// <exception cref="Refusal">The host cannot be fenced safely.</exception>
    Task CheckAsync(HostRecord host);

    Task<HostSign> ProbeAsync(HostRecord host);

    /// <summary>Returns when no write of the host's current boot can be issued any more.</summary>
    /// <exception cref="Refusal">That is not certain.</exception>
    Task FenceAsync(HostRecord host);

    /// <summary>Lets the host return.</summary>
    /// <exception cref="Refusal">It stays fenced.</exception>
    Task UnfenceAsync(HostRecord host);
}
