using OvirtSpm.Storage.Local.Hosting;

namespace OvirtSpm.Tools.Demo.Machines;

/// <summary>A disk of this host with a domain on it, for <see cref="MachinesDemo"/>. Disposing takes it away, whatever is on it.</summary>
interface IFastDisk : IAsyncDisposable
{
    LocalPlace Domain { get; }

    /// <summary>A directory on the same disk, for machines as people have them without a domain.</summary>
    string Folder { get; }

    /// <summary>What a tool of its own says of the machines.</summary>
    Task<VerifiedFact> SnapshotsAsync(int machines);

    /// <summary>Whether the disk is whole, at the end.</summary>
    Task<VerifiedFact> CheckAsync();
}
