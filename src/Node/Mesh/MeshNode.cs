using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Mesh;

/// <summary>
/// Keeps this host in the mesh by executing each <see cref="MeshStep"/>. Every generation of the host id gets a new actor system.
/// </summary>
sealed class MeshNode(MeshSettings settings, NodeKey key, IMeshDirectory directory, TimeProvider clock, ILogger log)
    : IAsyncDisposable
{
    /// <summary>
    /// The cap of the exponential backoff between restarts. A restart is expensive, and requests use HTTP in the meantime.
    /// </summary>
    static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);

    volatile MeshSystem? system;
    Peer? asked;
    bool hasFounded, hasLedMany;
    TimeSpan? strayedSince;
    Downing downing = new();
    Greetings greetings = new();
    TimeSpan pause, nextBegin, began;
    int port = settings.Port;

    /// <summary>Null while no actor system is running; requests then use HTTP.</summary>
    public MeshSystem? System => system;

    /// <summary>The port that this host listens on for messages.</summary>
    public int Port => port;

    TimeSpan Now => clock.GetElapsedTime(0);

    /// <summary>Checks this host's membership and acts on it. Called once or twice a second.</summary>
    /// <returns>True if a new actor system has started, and its address must be published.</returns>
    /// <param name="hasFailedProbe">Whether the last direct probe of a host id has failed; null if there are no probes.</param>
    public async Task<bool> StepAsync(INodeService node, Func<int, bool>? hasFailedProbe = null)
    {
        hasFailedProbe ??= _ => false;
        if (directory.Self is not { } self)
        {
            return false;
        }
        if (system is { } former && former.HostGeneration != self)
        {
            await EndAsync(former);
        }
        if (system is not { } now)
        {
            return Now >= nextBegin && await BeginAsync(self, node);
        }
        var due = downing.Next(Now, now.Unreachable, now.AwaitsRemoval, hasFailedProbe);
        var spm = directory.Spm;
        if (spm == self)
        {
            due.Where(member => member != self).ToList().ForEach(now.Down);
        }
        var peer = spm is { } there && there != self ? directory.Find(there) : null;
        switch (MeshStep.Next(Observe(now, self, spm, peer, hasFailedProbe)))
        {
            case MeshStep.Found:
                hasFounded = true;
                now.Found();
                break;
            case MeshStep.Join(var member):
                (asked, hasFounded) = (member, false);
                now.Join(member);
                break;
            case MeshStep.Restart(var why):
                log.Info($"host messaging is restarting: {why}");
                await EndAsync(now);
                return Now >= nextBegin && await BeginAsync(self, node);
            case MeshStep.Stay when strayedSince is null && Now - began > LongestPause:
                pause = TimeSpan.Zero;
                break;
        }
        if (peer is not null)
        {
            KeepLink(now, peer, isCutOff: hasFailedProbe(peer.HostGeneration.Host));
        }
        return false;
    }

    /// <summary>Stops the actor system. A later step starts a new one.</summary>
    public Task EndAsync() => system is { } last ? EndAsync(last) : Task.CompletedTask;

    /// <remarks>R62: a node that still holds its host id is restarted, and does not spend a second on leaving the cluster.</remarks>
    public async ValueTask DisposeAsync() =>
        await (system is { } last ? EndAsync(last, leaves: directory.Self is null) : Task.CompletedTask);

    void KeepLink(MeshSystem now, Peer spm, bool isCutOff)
    {
        if (isCutOff)
        {
            now.Lose(spm);
        }
        else if (greetings.IsDue(Now, spm, now.Reaches(spm), directory.Place))
        {
            _ = now.GreetAsync(spm).NoteDefects("greeting the SPM");
        }
    }

    bool IsInCore => directory.Place < MeshStep.CoreHosts;

    MeshState Observe(MeshSystem now, HostGeneration self, HostGeneration? spm, Peer? peer, Func<int, bool> hasFailedProbe)
    {
        hasLedMany |= spm == self && now.Links > MeshStep.CoreHosts;
        var why = peer is null ? null : WhyStray(now, peer.HostGeneration, hasFailedProbe);
        strayedSince = why is null ? null : strayedSince ?? Now;
        return new MeshState(self, spm, peer, now.Place, asked, hasFounded, why is null ? null : (why, Now - strayedSince!.Value))
        {
            IsInCore = IsInCore,
        };
    }

    string? WhyStray(MeshSystem now, HostGeneration spm, Func<int, bool> hasFailedProbe)
    {
        // A restart cannot mend the network, and the successor of a dead SPM may be in this mesh.
        if (hasFailedProbe(spm.Host))
        {
            return null;
        }
        if (now.WasRefused)
        {
            return "the other hosts have removed this host while it was cut off";
        }
        // Akka never closes an idle connection, so each former SPM would keep one to every host.
        if (hasLedMany || (now.Place == MeshPlace.Inside && !IsInCore))
        {
            return "this host no longer needs its connections to the other hosts";
        }
        if (now.Place != MeshPlace.Inside)
        {
            return null;
        }
        if (!now.Members.Contains(spm))
        {
            return "the SPM is in another mesh";
        }
        return now.Misses(spm) ? "the SPM is running, but its messages do not arrive" : null;
    }

    /// <exception cref="IOException">No port could be bound. A later step retries.</exception>
    async Task<bool> BeginAsync(HostGeneration self, INodeService node)
    {
        (began, pause) = (Now, pause == TimeSpan.Zero ? FirstPause : TimeSpan.FromTicks(Math.Min(2 * pause.Ticks, LongestPause.Ticks)));
        nextBegin = began + pause;
        try
        {
            // The start blocks for long on a busy host, so it must not occupy a thread that lease renewals need.
            system = await Task.Factory.StartNew(
                () => MeshSystem.Start(settings with { Port = port }, self, key, directory, node, log),
                CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (IOException taken) when (port != 0)
        {
            // Other hosts read the port from the LUN, so any port works unless a firewall blocks it.
            log.Warn($"host messaging cannot bind port {port}: {taken.Message.TrimEnd('.')}. The kernel chooses another one.");
            port = 0;
            return await BeginAsync(self, node);
        }
        if (port != system.Port)
        {
            log.Info($"host messaging at {settings.Advertised} port {system.Port}");
        }
        // Reuse the port after a restart: a firewall may allow it, and peers may reconnect to it.
        port = system.Port;
        return true;
    }

    async Task EndAsync(MeshSystem former, bool leaves = true)
    {
        (system, greetings) = (null, new Greetings());
        (asked, hasFounded, hasLedMany, strayedSince, downing) = (null, false, false, null, new Downing());
        await former.EndAsync(leaves);
    }
}
