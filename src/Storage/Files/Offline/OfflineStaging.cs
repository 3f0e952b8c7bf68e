namespace OvirtSpm.Storage.Files.Offline;

/// <summary>
/// Applies F1 to adopting, releasing and removing a domain: files are renamed into or out of this epoch's staging directory, which the next
/// SPM removes.
/// </summary>
/// <param name="what">The start of error messages, such as "cannot adopt the domain".</param>
sealed class OfflineStaging(IShare share, PoolFence fence, string what)
{
    readonly string folder = DomainFiles.Staging(fence.Epoch);

    public string At(string name) => $"{folder}/{name}";

    /// <summary>
    /// Creates the staging directory and removes those of lower epochs only, so that a stalled command cannot remove a later SPM's.
    /// </summary>
    public async Task OpenAsync()
    {
        await share.CreateFolderAsync(DomainFiles.StagingRoot);
        await share.CreateFolderAsync(folder);
        foreach (var former in (await FileTerm.FormerAsync(share)).Where(epoch => epoch < fence.Epoch))
        {
            await share.RemoveAsync(DomainFiles.Staging(former));
        }
    }

    /// <exception cref="Refusal">The file was not renamed.</exception>
    public async Task MoveAsync(string from, string to)
    {
        if (!fence.MayWrite() || await share.MoveAsync(from, to) != MoveOutcome.Done)
        {
            throw Refusal.Unavailable($"{share.Path}: {what}: the SPM lease was lost, or another program changed the domain. Try again.");
        }
    }

    /// <summary>R1: checks the deadline after the last step.</summary>
    public void Confirm()
    {
        if (!fence.MayWrite())
        {
            throw Refusal.Unknown($"{share.Path}: {what}, or the outcome is unknown: the SPM lease expired during the operation. "
                + "Check with 'spm domain info'; it is safe to try again.");
        }
    }
}
