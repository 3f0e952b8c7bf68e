using OvirtSpm.Node.Startup;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>The part of <see cref="TakeoverWarmup"/> that commits volume group metadata.</summary>
static class CommitWarmup
{
    const string Name = TakeoverWarmup.Name;

    public static async Task<bool> RunAsync(PoolFence fence, TimeProvider clock)
    {
        var pv = new TakeoverWarmup.MemoryArea(16 << 20);
        var options = new VgCreateOptions
        {
            Name = Name,
            VgUuid = LvmUuid.FromRandomBytes([.. Enumerable.Repeat((byte)1, LvmUuid.Length)]),
            PvUuid = LvmUuid.FromRandomBytes([.. Enumerable.Repeat((byte)2, LvmUuid.Length)]),
            ExtentSizeBytes = 1 << 20,
            MetadataAreaBytes = 1 << 20,
        };
        await VolumeGroupFormat.CreateAsync(pv, options, DateTimeOffset.UnixEpoch, Name);
        if (await MetadataStore.OpenAsync([pv], clock, Name) is not OpenOutcome.Opened { Store: var store }
            || await store.TakeOverAsync(fence) is not TakeOverOutcome.TakenOver)
        {
            return false;
        }
        var worker = new PoolWorker(store, fence, clock, new PoolCounters());
        var running = worker.RunAsync();
        var id = LvmUuid.FromRandomBytes([.. Enumerable.Repeat((byte)3, LvmUuid.Length)]);
        var made = await worker.SubmitAsync("create", draft => draft.CreateLinear("v", id, 1, [], DateTimeOffset.UnixEpoch, Name));
        var grown = await worker.SubmitAsync("extend", draft => draft.Extend("v", 2));
        worker.StopAccepting();
        await running;
        return made is PoolResult.Done && grown is PoolResult.Done;
    }
}
