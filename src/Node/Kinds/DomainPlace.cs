using OvirtSpm.Node.Offline;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Node.Kinds;

/// <summary>A domain that has been located but not opened, and the ways to open it.</summary>
abstract class DomainPlace
{
    /// <summary>The <c>Place</c> of findings about a file domain, which needs no watchdog.</summary>
    public const string DirectoryFinding = "directory";

    public abstract string Path { get; }

    /// <summary>Why a node has to wait before it can open the domain; null if it need not.</summary>
    public virtual string? WhyMissing() => null;

    /// <summary>Opens the domain for a node.</summary>
    public abstract Task<IDomainRuntime> AttachAsync(NodeServices node, CancellationToken stop);

    /// <summary>Opens the domain for read-only requests, which take no lease or lock.</summary>
    public abstract IStoragePool OpenReader();

    /// <summary>Opens the domain for changes while no node runs.</summary>
    /// <param name="wait">If the SPM appears dead, wait until that is proven.</param>
    public abstract IStoragePool OpenOffline(bool wait);

    /// <summary>Opens the domain for imports and exports without a node.</summary>
    public abstract IFileTransfer OpenTransfer(bool wait);

    /// <summary>Exports a disk without writing to the domain.</summary>
    public abstract Task ExportAsync(RescueExport export, CancellationToken stop);

    /// <summary>Activates a volume without a node, which only local storage can do.</summary>
    public virtual Task<ActivateVolumeReply> ActivateAsync(string volume, bool readOnly, CancellationToken stop) =>
        throw Lacks("this command");

    public virtual Task<VolumeReply> DeactivateAsync(string volume, bool force, CancellationToken stop) => throw Lacks("this command");

    /// <summary>Finds where the qcow2 images end within their volumes, for <c>spm image end</c>.</summary>
    /// <param name="volume">The volume to examine; null for all cow volumes.</param>
    public virtual Task<IReadOnlyList<VolumeEnd>> FindImageEndsAsync(string? volume) => throw Lacks("'spm image end'");

    /// <summary>Checks this host's access to the storage, for <c>spm doctor</c>. Writes nothing.</summary>
    public abstract Task<IReadOnlyList<Finding>> CheckHostAsync();

    /// <summary>What this host knows about why the storage does not respond; null if nothing.</summary>
    public virtual string? WhySilent() => null;

    /// <summary>Runs <c>spm domain adopt</c> and prints the result.</summary>
    public virtual Task AdoptAsync(Adoption adoption, CancellationToken stop) => throw Lacks("'spm domain adopt'");

    /// <summary>Runs <c>spm domain release</c>.</summary>
    /// <returns>The result, for the user.</returns>
    public virtual Task<string> ReleaseAsync(Release release, CancellationToken stop) => throw Lacks("'spm domain release'");

    /// <summary>Reads oVirt's VM definitions, without writing to the domain.</summary>
    public virtual Task<OvirtInventory> ReadOvirtAsync() => throw Lacks("'spm ovirt'");

    /// <summary>Changes T and W while no node runs; null keeps a value.</summary>
    public virtual Task SetTimeoutsAsync(int? ioSeconds, int? watchdogSeconds, bool wait, CancellationToken stop) =>
        throw Lacks("a timeout");

    /// <summary>Removes the domain and all its volumes.</summary>
    /// <returns>What was left behind, for the user.</returns>
    public abstract Task<IEnumerable<string>> RemoveAsync(bool yes, bool wait, CancellationToken stop);

    Refusal Lacks(string what) => Refusal.Unsupported($"{what} does not apply to the kind of domain at {Path}.");
}
