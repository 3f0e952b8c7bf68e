using System.Threading.Channels;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Queues between loops.</summary>
static class Queues
{
    /// <summary>
    /// Creates a single-reader queue. Continuations run inline on the writer's thread, so they stay on the simulation's scheduler.
    /// </summary>
    /// <remarks>
    /// In production, a request's thread may thus run the worker's first step, which saves a thread switch. Reconsider this if profiling
    /// shows harm.
    /// </remarks>
    public static Channel<T> Create<T>() =>
        Channel.CreateUnbounded<T>(new UnboundedChannelOptions { SingleReader = true, AllowSynchronousContinuations = true });
}
