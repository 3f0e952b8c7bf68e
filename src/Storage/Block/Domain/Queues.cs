using System.Threading.Channels;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Queues between loops.</summary>
static class Queues
{
    /// <summary>One reader. Continuations run where the item was written, so that nothing leaves a simulated scheduler.</summary>
    /// <remarks>In production a request may run the first step of the worker on its own thread, which saves a hop. A profile that shows harm would be a reason to change that.</remarks>
    public static Channel<T> Create<T>() =>
        Channel.CreateUnbounded<T>(new UnboundedChannelOptions { SingleReader = true, AllowSynchronousContinuations = true });
}
