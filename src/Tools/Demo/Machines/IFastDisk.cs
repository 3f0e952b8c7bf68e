using OvirtSpm.Storage.Local.Hosting;

namespace OvirtSpm.Tools.Demo.Machines;

/// <summary>A local disk with a domain on it, for <see cref="MachinesDemo"/>. Disposal removes it regardless of its contents.</summary>
interface IFastDisk : IAsyncDisposable
{
    LocalPlace Domain { get; }

    /// <summary>A directory on the same disk, for the comparison with plain qcow2 overlays.</summary>
    string Folder { get; }

    /// <summary>Verifies with the storage's native tool that there is one snapshot per machine.</summary>
    Task<VerifiedFact> SnapshotsAsync(int machines);

    /// <summary>Checks the disk's consistency at the end of the run.</summary>
    Task<VerifiedFact> CheckAsync();
}
