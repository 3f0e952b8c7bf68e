namespace OvirtSpm.Lab.Hosts;

/// <summary>Two hosts that one failure test after the other finds whole.</summary>
public sealed class SharedPool : IAsyncDisposable
{
    private readonly KeptWhole<LabPool> _pool = new(() => LabPool.CreateAsync(2, activation: "auto"));

    /// <param name="test">Gets a pool in which one node leads and the other follows.</param>
    internal Task UseAsync(Func<LabPool, Task> test) => LabRounds.InARowAsync(() => _pool.UseAsync(async pool =>
    {
        await pool.MendAsync();
        await test(pool);
    }));

    public ValueTask DisposeAsync() => _pool.DisposeAsync();
}

[CollectionDefinition(nameof(SharedPool))]
public sealed class SharedPoolGroup : ICollectionFixture<SharedPool>;
