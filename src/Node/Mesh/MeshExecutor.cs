using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Akka.Configuration;
using Akka.Dispatch;

namespace OvirtSpm.Node.Mesh;

/// <summary>Runs the actors of one system on a few threads of the pool, so that lease renewals never queue behind them.</summary>
/// <remarks>Akka's channel executor has such a limit too, but it runs actors on the thread that sends them a message.</remarks>
sealed class MeshExecutor(Config config, IDispatcherPrerequisites prerequisites) : ExecutorServiceConfigurator(config, prerequisites)
{
    public const int MostThreads = 4;

    /// <summary>All dispatchers of a system share one queue.</summary>
    static readonly ConditionalWeakTable<Akka.Actor.Settings, Channel<IRunnable>> queues = [];

    static MeshExecutor()
    {
        ThreadPool.GetMinThreads(out var workers, out var others);
        ThreadPool.SetMinThreads(workers + MostThreads, others);
    }

    public override ExecutorService Produce(string id) => new Service(id, queues.GetValue(Prerequisites.Settings, _ => StartWorkers()));

    /// <remarks>An idle worker occupies no thread, and is collected with its queue.</remarks>
    static Channel<IRunnable> StartWorkers()
    {
        var queue = Channel.CreateUnbounded<IRunnable>();
        for (var worker = 0; worker < MostThreads; worker++)
        {
            _ = WorkAsync(queue.Reader);
        }
        return queue;
    }

    static async Task WorkAsync(ChannelReader<IRunnable> queue)
    {
        while (true)
        {
            var work = await queue.ReadAsync().ConfigureAwait(false);
            try
            {
                work.Run();
            }
            catch (Exception failed)
            {
                Defects.Note(failed, "host messaging");
            }
        }
    }

    sealed class Service(string id, ChannelWriter<IRunnable> queue) : ExecutorService(id)
    {
        public override void Execute(IRunnable run) => queue.TryWrite(run);

        public override void Shutdown()
        {
            // The other dispatchers still use the queue.
        }
    }
}
