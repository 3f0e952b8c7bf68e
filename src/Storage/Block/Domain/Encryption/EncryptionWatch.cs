namespace OvirtSpm.Storage.Block.Domain.Encryption;

/// <summary>Keeps the state of the domain's encryption for a node's status, which must not wait for the storage.</summary>
sealed class EncryptionWatch(Func<Task<DomainEncryption>> read, TimeProvider clock)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>Null until the first poll.</summary>
    public DomainEncryption? Current { get; private set; }

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                Current = await read().WaitAsync(stop);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            await Pause.ForAsync(Interval, clock, stop);
        }
    }
}
