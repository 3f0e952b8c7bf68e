using Microsoft.Extensions.Logging;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Node.Mesh;

/// <summary>
/// Runs this host's part of the mesh, and publishes on the LUN its messaging address and the number of hosts that it can reach.
/// </summary>
/// <remarks>No request depends on the mesh: after any failure here, requests fall back to HTTP.</remarks>
/// <param name="mesh">Null where messages cannot reach this host.</param>
/// <param name="advertised">The messaging address to advertise.</param>
sealed class MeshService(
    MeshNode? mesh, MemberDirectory directory, NetworkWatch network, string advertised, NodeKey key, TimeSpan recordsPace,
    TimeProvider clock, ILogger log) : IAsyncDisposable
{
    /// <summary>Limits the immediate rereads for a new SPM's member record, which it may fail to write.</summary>
    const int MaxSpmLookups = 10;

    /// <summary>The number of poll intervals after which all hosts should have read a new key. It allows for one slow read.</summary>
    const int KeyPropagationPolls = 3;

    readonly MessageOutage outage = new(directory, directory.DisplayName, log);
    readonly KeyChange rekeying = new(key, KeyPropagationPolls * recordsPace, clock);
    (HostGeneration? Spm, int Polls) searched;
    TimeSpan? readAt;
    bool isPublished;

    /// <inheritdoc cref="IPeerMessages.Problem"/>
    public string? Problem => outage.Problem;

    /// <inheritdoc cref="IPeerMessages.RekeyAsync"/>
    public Task RekeyAsync() => directory.Self is null
        ? throw Refusal.Unavailable("this node does not currently hold its host id, so it cannot publish its new key. "
            + "Try again when it does.") : rekeying.RequestAsync();

    /// <inheritdoc cref="IPeerMessages.TlsOf"/>
    public string? TlsOf(HostGeneration generation)
    {
        if (generation == directory.Self)
        {
            return NameOf(directory.Tls);
        }
        // After a host's restart, its new record is read only some seconds later.
        var known = directory.RecordOf(generation) ?? directory.NewestOf(generation.Host);
        return known is { } record ? NameOf((record.SpeaksTls, record.RefusesPlain)) : null;
    }

    static string NameOf((bool SpeaksTls, bool RefusesPlain) tls) => tls switch
    {
        (true, true) => "only",
        (true, _) => "yes",
        _ => "no",
    };

    TimeSpan Time => clock.GetElapsedTime(0);

    public Task RunAsync(INodeService node, BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("host messaging", NextPause, () => StepOrForgetAsync(node), stop);

    public ValueTask DisposeAsync() => mesh?.DisposeAsync() ?? default;

    /// <summary>Other hosts refuse this one until it has published its key, so a node that is joining does not rest long.</summary>
    TimeSpan NextPause() => isPublished ? network.Reach.Pause : TimeSpan.FromMilliseconds(250);

    async Task StepOrForgetAsync(INodeService node)
    {
        try
        {
            await StepAsync(node);
        }
        catch
        {
            Forget();
            throw;
        }
    }

    async Task StepAsync(INodeService node)
    {
        var hasRead = IsReadingDue() && await directory.RefreshAsync();
        if (hasRead)
        {
            readAt = Time;
            isPublished &= directory.IsPublished(key);
        }
        isPublished &= !directory.HasBegunToBeat;
        if (rekeying.Step(isPublished))
        {
            isPublished = false;
            if (key.NextHash.Length == 0 && mesh is not null)
            {
                log.Info("this host has a new key; host messaging is restarting with it");
                await mesh.EndAsync();
            }
        }
        if (!isPublished && mesh?.System is null)
        {
            // Other hosts need the key to authenticate this one, so it does not wait for a messaging address.
            await PublishAsync();
        }
        isPublished &= mesh is null || !await mesh.StepAsync(node, network.Reach.HasFailed);
        if (directory.Self is null)
        {
            Forget();
            return;
        }
        network.Step(hasRead);
        if (mesh is not null)
        {
            outage.Step(Time, SpmWithoutMessages(mesh.System), mesh.Port);
        }
        if (!isPublished || network.Reach.IsReportDue(Time))
        {
            await PublishAsync();
        }
    }

    async Task PublishAsync()
    {
        if (directory.Self is null)
        {
            return;
        }
        var (system, count) = (mesh?.System, network.Reach.Count);
        await directory.PublishAsync(key.Hash, system is null ? "" : advertised, system?.Port ?? 0, count, key.NextHash);
        network.Reach.Published(Time, count);
        isPublished = true;
    }

    void Forget()
    {
        network.Forget();
        outage.Forget();
    }

    /// <returns>The SPM, if requests to it fall back to HTTP although it accepts messages and no probe of it has failed.</returns>
    Peer? SpmWithoutMessages(MeshSystem? system)
    {
        if (directory.Spm is not { } spm || spm == directory.Self || network.Reach.HasFailed(spm.Host))
        {
            return null;
        }
        return directory.Find(spm) is { } peer && system?.Reaches(peer) != true ? peer : null;
    }

    bool IsReadingDue()
    {
        var spm = directory.Spm;
        if (spm != searched.Spm)
        {
            searched = (spm, 0);
        }
        var lacksAddress = mesh is not null && spm is { } there && there != directory.Self && directory.Find(there) is null;
        if (lacksAddress && searched.Polls < MaxSpmLookups)
        {
            searched.Polls++;
            return true;
        }
        return readAt is not { } at || Time - at >= (network.Reach.NeedsReports ? NetworkView.ReadEvery : recordsPace);
    }
}
