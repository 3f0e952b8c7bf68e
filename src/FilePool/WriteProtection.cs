using OvirtSpm.CommonPool.Hosts;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Volumes.Files;

namespace OvirtSpm.FilePool;

/// <summary>Keeps the files of snapshots and templates read-only, so that a guest with an outdated path cannot write to them.</summary>
/// <remarks>
/// The mode is no record: every activation sets it anew, so a crash or a file system without modes does no harm.
/// A QEMU that runs as root ignores it.
/// </remarks>
sealed class WriteProtection(IShare share, Membership membership)
{
    public Task LiftAsync(FileVolume file) => share.SetWritableAsync(file.Path, isWritable: true);

    /// <summary>Does nothing during a rolling upgrade: an earlier release would not lift the protection for a merge.</summary>
    public async Task SetAsync(IEnumerable<FileVolume> files)
    {
        var protectedFiles = files.ToList();
        if (protectedFiles is [] || (await KnownHost.AllAsync(membership)).Any(RunsAnotherBuild))
        {
            return;
        }
        foreach (var file in protectedFiles)
        {
            await share.SetWritableAsync(file.Path, isWritable: false);
        }
    }

    bool RunsAnotherBuild(KnownHost host) =>
        host is { State: not (HostState.Free or HostState.Dead), Record: { } record } && record.Build != membership.Identity.Build;
}
