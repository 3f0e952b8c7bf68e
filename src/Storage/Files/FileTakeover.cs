namespace OvirtSpm.Storage.Files;

/// <summary>Starts SPM terms in a file domain.</summary>
/// <param name="onSpace">Called with the pool's space once a second while this host is SPM.</param>
sealed class FileTakeover(FileDomain domain, TimeProvider clock, PoolCounters counters, Action<PoolSpace> onSpace) : ITakeover
{
    public Task<TermStart> BeginAsync(PoolFence fence) => FileTerm.BeginAsync(domain, fence, clock, counters, onSpace);

    public async Task<string?> RehearseAsync()
    {
        try
        {
            _ = await domain.ReadTimingAsync();
            // The predecessor waits only a second for this answer, so reading the volumes is left to the takeover.
            _ = await domain.Storage.FolderNamesAsync();
            return null;
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            return failed.Message;
        }
    }

    public void Begun() => counters.TookOver();
}
