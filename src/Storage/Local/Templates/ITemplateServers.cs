namespace OvirtSpm.Storage.Local.Templates;

/// <summary>Port: templates as disks that can be used before they were fetched. What was read once is kept on this host.</summary>
interface ITemplateServers
{
    /// <summary>The folder of their sockets, each named by its template's uuid.</summary>
    string Sockets { get; }

    /// <summary>Sockets of those that were started.</summary>
    IReadOnlyList<string> Running();

    /// <summary>Somebody answers for it from now on, who outlives this process. Asked again the answer is the same.</summary>
    /// <returns>A Unix socket that speaks NBD; the export has the template's uuid for a name.</returns>
    /// <exception cref="Refusal">It cannot be reached, and was not read before.</exception>
    Task<string> ServeAsync(VolumeNotes template, CancellationToken stop);

    /// <summary>Of what is served; null when nothing is kept of it.</summary>
    string? EditionOf(Guid template);

    /// <summary>Nobody answers for it any more; what is kept of it stays.</summary>
    Task StopAsync(Guid template);

    /// <summary>Takes away what is kept of it.</summary>
    Task ForgetAsync(Guid template);
}
