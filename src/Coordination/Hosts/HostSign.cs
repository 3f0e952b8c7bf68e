namespace OvirtSpm.Coordination.Hosts;

/// <summary>R38: the result of probing a host's network address.</summary>
enum HostSign
{
    /// <summary>The connection has timed out, or the host was not found on its own network.</summary>
    Silent,

    /// <summary>
    /// The probe has not reached the host's network, or the name does not resolve. That is no sign of life, and no evidence of a failure.
    /// </summary>
    Unknown,

    /// <summary>The host's node replies, but does not hold its host id. Only a fence asks the node.</summary>
    HasLostStorage,

    /// <summary>R65: the host's node replies that it has withdrawn. Only a fence asks the node.</summary>
    HasWithdrawn,

    /// <summary>The host accepts or refuses the connection.</summary>
    Answers,
}
