namespace OvirtSpm.Storage.Files.Offline;

/// <summary>F1 for what is no change of a volume: files of ours come and go by renames into and out of the folder of this epoch, which the next SPM removes.</summary>
/// <param name="what">What is not done when it fails, e.g. "the domain is not adopted".</param>
sealed class OfflineWorkshop(IShare share, PoolFence fence, string what)
{
    readonly string folder = DomainFiles.Workshop(fence.Epoch);

    public string At(string name) => $"{folder}/{name}";

    /// <summary>Only what lower epochs left goes: one that is frozen here must not take a later SPM's away.</summary>
    public async Task OpenAsync()
    {
        await share.MakeFolderAsync(DomainFiles.Workshops);
        await share.MakeFolderAsync(folder);
        foreach (var former in (await FileTerm.FormerAsync(share)).Where(epoch => epoch < fence.Epoch))
        {
            await share.RemoveAsync(DomainFiles.Workshop(former));
        }
    }

    /// <exception cref="Refusal">It did not happen.</exception>
    public async Task MoveAsync(string from, string to)
    {
        if (!fence.MayWrite() || await share.MoveAsync(from, to) != MoveOutcome.Done)
        {
            throw Refusal.Unavailable($"{share.Path}: {what}: the SPM lease was lost, or another program changed the domain. Try again.");
        }
    }

    /// <summary>R1: the deadline is read after the last step.</summary>
    public void Confirm()
    {
        if (!fence.MayWrite())
        {
            throw Refusal.Unknown($"{share.Path}: {what}, or the outcome is unknown: the SPM lease expired during the operation. "
                + "Check with 'spm domain info'; it is safe to try again.");
        }
    }
}
