using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;
using OvirtSpm.Api.Http;
using OvirtSpm.Coordination;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>Reports the node's state to systemd if it runs as a <c>Type=notify</c> service; otherwise does nothing.</summary>
sealed class ServiceStatus(ISystemdNotifier systemd, ILogger log)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>With the default timeouts, joining takes 20 s, or 50 s after a host crash.</summary>
    static readonly TimeSpan StorageLimit = TimeSpan.FromSeconds(30), JoinLimit = TimeSpan.FromSeconds(90);

    ITimer? limit;
    bool hasWarned;
    volatile bool hasStorage, isReady;

    /// <summary>R47: reports readiness after a bounded wait. It uses a timer, because opening the storage may hang.</summary>
    public IDisposable LimitStartup(TimeProvider clock)
    {
        var began = clock.GetTimestamp();
        return limit = clock.CreateTimer(_ => Expire(), null, StorageLimit, Timeout.InfiniteTimeSpan);

        void Expire()
        {
            var waited = clock.GetElapsedTime(began);
            if (hasStorage && waited < JoinLimit)
            {
                limit!.Change(JoinLimit - waited, Timeout.InfiniteTimeSpan);
            }
            else if (systemd.IsEnabled && !isReady)
            {
                log.Warn($"the node has not joined its pool after {waited.TotalSeconds:0} s. It keeps trying; "
                    + "the services that are ordered after it start now");
                Ready();
            }
        }
    }

    /// <summary>Reports readiness to systemd, so that units ordered after this one can start.</summary>
    public void Ready()
    {
        isReady = true;
        Notify(ServiceState.Ready);
    }

    public void Stopping() => Notify(ServiceState.Stopping);

    /// <summary>
    /// Under systemd, waits for the storage: at boot, the service may start before its LUN or multipathd is ready. A manually started node
    /// fails immediately instead.
    /// </summary>
    /// <param name="missing">Describes what is still missing, or returns null once the storage is present.</param>
    /// <returns>False if the wait was cancelled.</returns>
    public async Task<bool> AwaitAsync(Func<string?> missing, CancellationToken stop)
    {
        for (string? last = null; systemd.IsEnabled && missing() is { } now; last = now)
        {
            if (now != last)
            {
                log.Warn($"the node is waiting for its LUN and starts when it appears: {now}");
                Notify(new ServiceState($"STATUS=waiting for its LUN: {now}"));
            }
            await Task.Delay(PollInterval, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested)
            {
                return false;
            }
        }
        hasStorage = true;
        return true;
    }

    /// <summary>Updates the status line that <c>systemctl status</c> shows.</summary>
    public Task RunAsync(INodeService node, BackgroundLoops loops, CancellationToken stop)
    {
        string? last = null;
        return systemd.IsEnabled ? loops.EveryAsync("service status", PollInterval, UpdateAsync, stop) : Task.CompletedTask;

        Task UpdateAsync()
        {
            var line = Line(node);
            if (line != last)
            {
                Notify(new ServiceState($"STATUS={last = line}"));
            }
            return Task.CompletedTask;
        }
    }

    /// <summary>
    /// Only warns on failure: in a chroot or container, NOTIFY_SOCKET may be set without a socket, and the node must keep serving its
    /// guests.
    /// </summary>
    void Notify(ServiceState state)
    {
        try
        {
            systemd.Notify(state);
        }
        catch (Exception failed) when (failed is SocketException or IOException or UnauthorizedAccessException)
        {
            if (!hasWarned)
            {
                log.Warn($"cannot report this node's status to systemd: {failed.Message} (NOTIFY_SOCKET)");
            }
            hasWarned = true;
        }
    }

    static string Line(INodeService node)
    {
        var status = node.Status();
        var warnings = status.Warnings.Count switch { 0 => "", 1 => "; 1 warning, see 'spm status'", var more => $"; {more} warnings, see 'spm status'" };
        return $"{status.Role}{(status.Epoch is { } epoch ? $", epoch {epoch}" : status.LeaderName is { } spm ? $", the SPM is {spm}" : "")}{warnings}";
    }
}
