using System.CommandLine;

namespace OvirtSpm.Node.Kinds;

/// <summary>A kind of storage. Each is one project under <c>src/Storage</c>; the program lists them in <c>StorageKinds</c>.</summary>
interface IStorageKind
{
    /// <summary>The value of <c>--kind</c>.</summary>
    string Name { get; }

    /// <summary>A short description for the help text of <c>--kind</c>.</summary>
    string Summary { get; }

    /// <returns>Null if the address is not of this kind.</returns>
    /// <exception cref="Refusal">The address is of this kind, but does not identify exactly one domain.</exception>
    DomainPlace? Find(DomainAddress address);

    /// <exception cref="Refusal">The address or an option does not suit this kind, or the storage is in use.</exception>
    Task<DomainReply> CreateAsync(DomainAddress address, NewDomain wanted);

    /// <summary>Plans the changes to this host. Writes nothing.</summary>
    /// <param name="given">The location; for a new domain, null chooses one if the kind can.</param>
    /// <param name="isNew">The domain has yet to be created.</param>
    Task<HostPreparation> PrepareHostAsync(string? given, int? sectorSize, bool isNew) => Task.FromResult(HostPreparation.Of(given!));

    /// <summary>Completes an interrupted <c>spm domain remove</c>, after which <see cref="Find"/> may no longer see a domain.</summary>
    /// <returns>False if no interrupted removal was found at this address.</returns>
    Task<bool> FinishRemovalAsync(DomainAddress address) => Task.FromResult(false);

    /// <param name="name">The words after <c>spm</c>, such as <c>host setup</c>.</param>
    /// <returns>The command, if it is specific to this storage kind; otherwise null.</returns>
    Command? CreateCommand(string name) => null;
}
