namespace OvirtSpm.Storage.Local.Templates;

/// <summary>Port: serves templates before they have been fetched, and caches what is read on this host.</summary>
interface ITemplateServers
{
    /// <summary>The directory of the servers' sockets, each named after its template's UUID.</summary>
    string Sockets { get; }

    /// <summary>The sockets of the servers that have been started.</summary>
    IReadOnlyList<string> Running();

    /// <summary>Starts a server for the template unless one is running. The server outlives this process.</summary>
    /// <returns>The path of an NBD socket whose export name is the template's UUID.</returns>
    /// <exception cref="Refusal">The source is unreachable, and the template has no cache.</exception>
    Task<string> ServeAsync(VolumeNotes template, CancellationToken stop);

    /// <summary>The version of the cached template; null if it has no cache.</summary>
    string? EditionOf(Guid template);

    /// <summary>Stops the template's server but keeps its cache.</summary>
    Task StopAsync(Guid template);

    /// <summary>Stops the template's server and deletes its cache.</summary>
    Task ForgetAsync(Guid template);
}
