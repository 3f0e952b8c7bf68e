using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using OvirtSpm.Api.Tests;
using OvirtSpm.Node.Mesh;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Mesh;

public sealed class MeshLogTests
{
    [Fact]
    public async Task Slow_heartbeats_leave_no_warning_in_the_log()
    {
        await using var world = new MeshWorld();
        var host = world.Add(new ScriptedNode());
        var setup = BootstrapSetup.Create().WithConfig($"akka.loggers = [\"{typeof(MeshLog).AssemblyQualifiedName}\"]");
        using var system = ActorSystem.Create("log", setup.And(new MeshSetup(host, host.Log)));
        var warnings = Inbox.Create(system);
        system.EventStream.Subscribe(warnings.Receiver, typeof(Warning));

        // With no pause allowed, Akka's detector finds every interval too long.
        var settings = system.Settings.Config.WithFallback("""
            threshold = 8, max-sample-size = 10, min-std-deviation = 10 s, acceptable-heartbeat-pause = 0 s, heartbeat-interval = 30 s
            """);
        var detector = new PhiAccrualFailureDetector(settings, system.EventStream);
        detector.HeartBeat();
        detector.HeartBeat();
        Assert.IsType<Warning>(await warnings.ReceiveAsync(Hang.Limit));
        system.Log.Warning("another warning");

        await world.UntilAsync(() => host.Log.Any(line => line.Contains("another warning", StringComparison.Ordinal)));
        Assert.DoesNotContain(host.Log, line => line.Contains("heartbeat", StringComparison.Ordinal));
    }
}
