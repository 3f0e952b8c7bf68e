namespace OvirtSpm.Health;

/// <summary>
/// Queries the other hosts with this host's identity instead of a user's, so that one query can serve all users.
/// </summary>
interface IOtherHosts
{
    /// <param name="url">The host's address, from its host record.</param>
    /// <exception cref="Refusal">The host does not respond.</exception>
    Task<HostReport> AskAsync(string url);

    /// <inheritdoc cref="AskAsync"/>
    Task<StatusReply> StatusAsync(string url);

    /// <inheritdoc cref="AskAsync"/>
    Task<HostLoadReply> LoadAsync(string url);
}
