using OvirtSpm.Linux;

namespace OvirtSpm.Workflows.Backups;

/// <summary>The download of a stopped disk. No guest can start on the disk while it is open.</summary>
sealed class HeldDisk : IAsyncDisposable
{
    const int SectorBytes = 512;

    /// <summary>The SPM closes a download after 15 minutes without a read, and the guest's other disks may take longer.</summary>
    static readonly TimeSpan ReadInterval = TimeSpan.FromMinutes(5);

    readonly CancellationTokenSource closing = new();
    readonly Task keepingOpen;

    HeldDisk(RemoteDisk content, TransferReply download, TimeProvider clock)
    {
        (Content, Transfer, Version) = (content, download.Transfer, download.Version);
        keepingOpen = KeepOpenAsync(clock);
    }

    public RemoteDisk Content { get; }

    public string Transfer { get; }

    /// <inheritdoc cref="BackupManifest.ContentVersion"/>
    public string? Version { get; }

    /// <param name="former">The download of an earlier attempt. If its cancellation was lost, it would block this one.</param>
    public static async Task<HeldDisk> OpenAsync(WorkflowContext context, BackupDisk disk, string? former = null)
    {
        await using var node = context.Connect(disk.Url).WithPurpose("backup");
        await (former is null ? Task.CompletedTask : node.EndTaskAsync(former));
        var download = await node.BeginDownloadAsync(disk.Top.Volume, new RequestIds(0, Guid.NewGuid()).Next());
        var content = new RemoteDisk(context.Connect(disk.Url), download, $"disk '{disk.Name}'");
        await content.ShareAsync(SharedMemory.TryCreate());
        return new HeldDisk(content, download, context.Clock);
    }

    /// <exception cref="Refusal">The download was closed, for example by a failover, so a guest may have written to the disk.</exception>
    public Task ConfirmAsync(CancellationToken stop) => Content.ReadAsync(0, new byte[Math.Min(SectorBytes, Content.SizeBytes)], stop);

    public async ValueTask DisposeAsync()
    {
        await closing.CancelAsync();
        await keepingOpen;
        await Content.DisposeAsync();
        closing.Dispose();
    }

    async Task KeepOpenAsync(TimeProvider clock)
    {
        try
        {
            while (true)
            {
                await Task.Delay(ReadInterval, clock, closing.Token);
                await ConfirmAsync(closing.Token);
            }
        }
        catch (Exception ended) when (ended is OperationCanceledException or Refusal)
        {
            // The copy reports a download that was lost.
        }
    }
}
