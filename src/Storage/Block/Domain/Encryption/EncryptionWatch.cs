namespace OvirtSpm.Storage.Block.Domain.Encryption;

/// <summary>Keeps the state of the domain's encryption for a node's status, which must not wait for the storage.</summary>
sealed class EncryptionWatch(Func<Task<DomainEncryption>> read)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>Null until the first poll.</summary>
    public DomainEncryption? Current { get; private set; }

    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("encryption monitoring", Interval, async () => Current = await read().WaitAsync(stop), stop);
}
