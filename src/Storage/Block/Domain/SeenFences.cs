using System.Collections.Concurrent;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>R40: the fenced boots that any of this process's reads of the metadata has shown. Any thread may call it.</summary>
sealed class SeenFences
{
    readonly ConcurrentDictionary<FencedBoot, TaskCompletionSource> boots = [];

    public SeenFences(VolumeGroup first) => Observe(first);

    public Task WhenSeen(FencedBoot boot) => SignalOf(boot).Task;

    public void Observe(VolumeGroup group)
    {
        foreach (var boot in FencedBoot.In(group.Tags))
        {
            SignalOf(boot).TrySetResult();
        }
    }

    TaskCompletionSource SignalOf(FencedBoot boot) => boots.GetOrAdd(boot, _ => new TaskCompletionSource());
}
