using Microsoft.Extensions.Logging;
using OvirtSpm.Api.Client;
using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>R38: asks the SPM to fence a host whose activations block a request.</summary>
/// <param name="ask">Sends a request to the SPM at a URL.</param>
sealed class FenceRequests(
    PoolDomain domain, Membership membership, Func<LeaderRoute> leader, Func<string, FenceHostRequest, Task> ask, TimeProvider clock,
    ILogger log)
{
    string? lastLogged;

    /// <returns>True if that host is fenced.</returns>
    public async Task<bool> TryAsync(int host)
    {
        if (host == membership.Identity.HostId || membership.Keeper?.Hosts.Find(host) is not { State: not HostState.Free } seen)
        {
            return false;
        }
        // Only the SPM knows whether a host that seemed healthy a moment ago is proven off (R59).
        var seemsHealthy = clock.GetElapsedTime(0) - seen.Since <= LeaseTiming.CloneWatchTime(membership.Timing.IoTimeout);
        if (seemsHealthy && !membership.Keeper.Beats || !(await ActivationMaps.ReadAllAsync(domain)).Of(host).Active().Any())
        {
            return false;
        }
        try
        {
            var request = new FenceHostRequest { Host = $"{host}" };
            await (leader() switch
            {
                LeaderRoute.Here here => here.Pool.AskAsync(request),
                LeaderRoute.There there => ask(there.Url, request),
                var none => throw Refusal.Unavailable(((LeaderRoute.None)none).Why),
            });
            await domain.ReadMetadataAsync();
            return true;
        }
        catch (Refusal) when (seemsHealthy)
        {
            return false;
        }
        catch (Refusal refused)
        {
            var isRepeated = Interlocked.Exchange(ref lastLogged, refused.Message) == refused.Message;
            log.Write(isRepeated || refused.Code == RefusalCode.NotFound ? LogLevel.Information : LogLevel.Warning, refused.Message);
            return false;
        }
    }
}
