namespace OvirtSpm.Guests.Definitions;

/// <summary>Port: the domains of this host's libvirt. Its files are below <see cref="GuestFolder.Root"/>.</summary>
interface ILibvirtDomains
{
    bool IsReachable { get; }

    Task<IReadOnlyList<string>> NamesAndUuidsAsync();

    /// <summary>The stored definition with its passwords, or that of a running transient domain.</summary>
    /// <param name="guest">A name or UUID.</param>
    Task<DomainXml> DefinitionAsync(string guest);

    /// <summary>The XML of the running guest with its passwords, or the definition of a stopped one.</summary>
    Task<DomainXml> CurrentAsync(Guid guest);

    Task DefineAsync(DomainXml domain);

    /// <summary>Removes a definition, and leaves its NVRAM.</summary>
    Task UndefineAsync(Guid guest);

    /// <param name="isLive">Marks the running domain instead of its stored definition.</param>
    /// <param name="revision">Null removes the mark.</param>
    Task MarkAsync(Guid guest, bool isLive, string? revision);
}
