namespace OvirtSpm.Storage.Files;

/// <summary>
/// A file that is deleted when the file system is full, because a takeover and a volume deletion each need a few free blocks.
/// </summary>
/// <remarks>Paused guests do not consume the freed space, because they are resumed only when far more is free.</remarks>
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
        else if (free > 8 * Bytes && await share.StatAsync(DomainFiles.Reserve) is not { SizeBytes: Bytes })
        {
            try
            {
                // Write zeros, because NFS 4.1 does not support fallocate.
                await share.WriteAsync(DomainFiles.Reserve, new byte[Bytes]);
            }
            catch (Refusal quota) when (quota.Code == RefusalCode.NoSpace)
            {
                await share.RemoveAsync(DomainFiles.Reserve);
            }
        }
    }
}
