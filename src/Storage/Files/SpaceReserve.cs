namespace OvirtSpm.Storage.Files;

/// <summary>A file that is given up when the file system is full: taking the pool over and deleting a volume need a few blocks.</summary>
/// <remarks>Paused guests are resumed only when far more is free, so they do not take it.</remarks>
static class SpaceReserve
{
    const int Bytes = 1 << 20;

    /// <summary>Removes the file if space is short, and creates it if there is plenty.</summary>
    public static async Task AdjustAsync(IShare share)
    {
        var free = (await share.SpaceAsync()).FreeBytes;
        if (free < Bytes / 2)
        {
            await share.RemoveAsync(DomainFiles.Reserve);
        }
        else if (free > 8 * Bytes && await share.LookAsync(DomainFiles.Reserve) is not { SizeBytes: Bytes })
        {
            try
            {
                // Written, not allocated: NFS 4.1 cannot allocate.
                await share.WriteAsync(DomainFiles.Reserve, new byte[Bytes]);
            }
            catch (Refusal quota) when (quota.Code == RefusalCode.NoSpace)
            {
                await share.RemoveAsync(DomainFiles.Reserve);
            }
        }
    }
}
