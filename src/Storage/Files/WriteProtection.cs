namespace OvirtSpm.Storage.Files;

/// <summary>Keeps the files of snapshots and templates read-only, so that a guest with an outdated path cannot write to them.</summary>
/// <remarks>
/// The file mode carries no state: activations set it again, so a crash or a file system without modes does no harm. A QEMU that runs as
/// root ignores the mode.
/// </remarks>
sealed class WriteProtection(IShare share)
{
    public Task LiftAsync(FileVolume file) => share.SetWritableAsync(file.Path, isWritable: true);

    public async Task SetAsync(IEnumerable<FileVolume> files)
    {
        foreach (var file in files)
        {
            await share.SetWritableAsync(file.Path, isWritable: false);
        }
    }
}
