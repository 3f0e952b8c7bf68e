using Akka.Actor;
using Akka.Cluster;

namespace OvirtSpm.Node.Mesh;

/// <summary>
/// Downs an unreachable member as soon as the LUN shows that its generation has ended. Only the SPM downs others (<see cref="Downing"/>).
/// </summary>
sealed class LeaseDowning(ActorSystem system, Akka.Cluster.Cluster cluster) : IDowningProvider
{
    public TimeSpan DownRemovalMargin => TimeSpan.Zero;

    public Props DowningActorProps
    {
        get
        {
            var directory = system.Settings.Setup.Get<MeshSetup>().Value.Directory;
            return Props.Create(() => new Watcher(directory, cluster));
        }
    }

    sealed class Watcher : ReceiveActor, IWithTimers
    {
        static readonly TimeSpan Pace = TimeSpan.FromSeconds(10);

        public Watcher(IMeshDirectory directory, Akka.Cluster.Cluster cluster)
        {
            Receive<Tick>(_ =>
            {
                foreach (var member in cluster.State.Unreachable)
                {
                    if (HostGeneration.Of(member.Roles) is { } generation && directory.IsOver(generation))
                    {
                        cluster.Down(member.Address);
                    }
                }
            });
        }

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), new Tick(), Pace);

        sealed record Tick;
    }
}
