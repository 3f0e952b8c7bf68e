using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Mesh;

/// <summary>Keeps this host in the mesh: does what <see cref="MeshStep"/> says, and begins anew with each life of the host id.</summary>
sealed class MeshNode(MeshSettings settings, NodeKey key, IMeshDirectory directory, TimeProvider clock, ILogger log)
    : IAsyncDisposable
{
    /// <summary>A system that has to begin anew again and again does so ever more rarely: each time costs, and messages go over HTTP meanwhile.</summary>
    static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);

    volatile MeshSystem? system;
    Peer? asked;
    bool hasFounded;
    TimeSpan? strayedSince;
    TimeSpan pause, nextBegin, began;
    int port = settings.Port;

    /// <summary>Null while there is none; messages go over HTTP then.</summary>
    public MeshSystem? System => system;

    TimeSpan Now => clock.GetElapsedTime(0);

    /// <summary>One look, and what follows from it; called twice a second.</summary>
    /// <returns>True when others have to be told a new place for messages.</returns>
    public async Task<bool> StepAsync(INodeService node)
    {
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
            return Now >= nextBegin && Begin(self, node);
        }
        switch (MeshStep.Next(Look(now, self)))
        {
            case MeshStep.Found:
                hasFounded = true;
                now.Found();
                break;
            case MeshStep.Join(var spm):
                (asked, hasFounded) = (spm, false);
                now.Join(spm);
                break;
            case MeshStep.BeginAnew(var why):
                log.Say($"host messaging is restarting: {why}");
                await EndAsync(now);
                return Now >= nextBegin && Begin(self, node);
            case MeshStep.Stay when now.Place == MeshPlace.Inside && strayedSince is null && Now - began > LongestPause:
                pause = TimeSpan.Zero;
                break;
        }
        return false;
    }

    /// <summary>Until the next look, which begins anew.</summary>
    public Task EndAsync() => system is { } last ? EndAsync(last) : Task.CompletedTask;

    public async ValueTask DisposeAsync() => await EndAsync();

    MeshLook Look(MeshSystem now, HostGeneration self)
    {
        var (place, spm) = (now.Place, directory.Spm);
        var peer = spm is { } there && there != self ? directory.Find(there) : null;
        var isStray = place == MeshPlace.Inside && peer is not null && !now.Members.Contains(peer.HostGeneration);
        strayedSince = isStray ? strayedSince ?? Now : null;
        return new MeshLook(self, spm, peer, place, asked, hasFounded, Now - strayedSince);
    }

    /// <exception cref="IOException">There is no port to be had; tried again later.</exception>
    bool Begin(HostGeneration self, INodeService node)
    {
        (began, pause) = (Now, pause == TimeSpan.Zero ? FirstPause : TimeSpan.FromTicks(Math.Min(2 * pause.Ticks, LongestPause.Ticks)));
        nextBegin = began + pause;
        try
        {
            system = MeshSystem.Start(settings with { Port = port }, self, key, directory, node, log);
        }
        catch (IOException taken) when (port != 0)
        {
            // The others read the port on the LUN, so any will do where no firewall stands between.
            log.Warn($"host messaging cannot bind port {port}: {taken.Message.TrimEnd('.')}. The kernel chooses another one.");
            port = 0;
            return Begin(self, node);
        }
        if (port != system.Port)
        {
            log.Say($"host messaging at {settings.Told} port {system.Port}");
        }
        // Kept for the next life: a firewall may know it, and whoever asked this one may ask again.
        port = system.Port;
        return true;
    }

    async Task EndAsync(MeshSystem former)
    {
        system = null;
        (asked, hasFounded, strayedSince) = (null, false, null);
        await former.DisposeAsync();
    }
}
