namespace OvirtSpm.Workflows.Backups;

/// <summary>H13: the downloads of a running guest's disks on local storage. Each reads a snapshot from the moment it was opened.</summary>
sealed class LocalSnapshots(WorkflowContext context, IReadOnlyList<BackupDisk> disks) : IAsyncDisposable
{
    public List<(BackupDisk Disk, Task<HeldDisk> Opening)> All { get; } = [];

    /// <summary>Call this while the guest is paused. A disk that fails does not stop the others; its task has the cause.</summary>
    public async Task TakeAsync()
    {
        All.AddRange(disks.Select(disk => (disk, HeldDisk.OpenAsync(context, disk))));
        await Task.WhenAny(Task.WhenAll(All.Select(one => one.Opening)));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (_, opening) in All.Where(one => one.Opening.IsCompletedSuccessfully))
        {
            await (await opening).DisposeAsync();
        }
    }
}
