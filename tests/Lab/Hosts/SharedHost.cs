namespace OvirtSpm.Lab.Hosts;

/// <summary>A pool of one host that several tests use in sequence. Each test deactivates its volumes.</summary>
public sealed class SharedHost : IAsyncDisposable
{
    readonly KeptWhole<LabPool> pool = new(() => LabPool.CreateAsync(1, activation: "auto"));

    internal Task UseAsync(Func<LabPool, Task> test) => pool.UseAsync(test);

    public ValueTask DisposeAsync() => pool.DisposeAsync();
}

[CollectionDefinition(nameof(SharedHost))]
public sealed class SharedHostGroup : ICollectionFixture<SharedHost>;
