using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Files;

/// <summary>Keeps the files of snapshots and templates read-only, so that a guest with an outdated path cannot write to them.</summary>
/// <remarks>
/// The file mode carries no state: activations set it again, so a crash or a file system without modes does no harm. A QEMU that runs as
/// root ignores the mode.
/// </remarks>
sealed class WriteProtection(IShare share, Membership membership)
{
    public Task LiftAsync(FileVolume file) => share.SetWritableAsync(file.Path, isWritable: true);

    /// <summary>
    /// Makes the files read-only, except during a rolling upgrade: an earlier release would not lift the protection for a merge.
    /// </summary>
    public async Task SetAsync(IEnumerable<FileVolume> files)
    {
        var protectedFiles = files.ToList();
        if (protectedFiles is [] || await HasAnotherBuildAsync())
        {
            return;
        }
        foreach (var file in protectedFiles)
        {
            await share.SetWritableAsync(file.Path, isWritable: false);
        }
    }

    /// <remarks>Reads the host ids from the storage, because the host table is empty until this host's first renewal.</remarks>
    async Task<bool> HasAnotherBuildAsync()
    {
        foreach (var holder in await HostWatch.HeldAsync(membership.ControlArea))
        {
            if (holder.HostId != membership.Identity.HostId && membership.Keeper?.Hosts.Find(holder.HostId)?.State != HostState.Dead
                && await membership.ReadRecordAsync(holder.HostId) is { } record && record.Build != membership.Identity.Build)
            {
                return true;
            }
        }
        return false;
    }
}
