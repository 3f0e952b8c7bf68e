using System.Net;
using Akka.Actor;
using Akka.Configuration;
using OvirtSpm.Node.Mesh;

namespace OvirtSpm.SpmNode.Tests.Mesh;

public sealed class MeshExecutorTests
{
    [Fact]
    public async Task Busy_actors_occupy_only_a_few_threads_of_the_pool()
    {
        var local = ConfigurationFactory.ParseString("akka.actor.provider = local\nakka.loggers = [\"Akka.Event.DefaultLogger\"]");
        var settings = new MeshSettings(IPAddress.Loopback, "127.0.0.1", 0).Configuration(new HostGeneration(1, 1));
        var system = ActorSystem.Create("busy", local.WithFallback(settings));
        SemaphoreSlim started = new(0), released = new(0);
        Action work = () =>
        {
            started.Release();
            released.Wait(Hang.Limit);
        };
        string[] dispatchers = ["akka.actor.default-dispatcher", "akka.actor.internal-dispatcher"];
        foreach (var dispatcher in dispatchers.SelectMany(name => Enumerable.Repeat(name, MeshExecutor.MostThreads)))
        {
            system.Dispatchers.Lookup(dispatcher).Schedule(work);
        }
        for (var thread = 0; thread < MeshExecutor.MostThreads; thread++)
        {
            Assert.True(await started.WaitAsync(Hang.Limit));
        }

        // Work that was queued on the pool behind theirs runs, while the rest of theirs still waits.
        await Task.Factory.StartNew(() => { }, CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Default);
        Assert.Equal(0, started.CurrentCount);
        released.Release(dispatchers.Length * MeshExecutor.MostThreads);
        await system.Terminate();
    }
}
