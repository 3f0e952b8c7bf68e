using System.Net.Sockets;
using OvirtSpm.Api.Client;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Fences hosts through the power agents of fence-agents.</summary>
sealed class PowerFence(FenceAgents agents, MemberClients members) : IHostFence
{
    /// <summary>Long enough for two retransmissions of a lost SYN.</summary>
    static readonly TimeSpan ProbeLimit = TimeSpan.FromSeconds(3.5);

    public bool Covers(HostRecord host) => host.Url.Length > 0 && agents.Has(host.Name);

    public Task CheckAsync(HostRecord host) => agents.RequirePowerAgentAsync(host.Name);

    public async Task<HostSign> ProbeAsync(HostRecord host)
    {
        try
        {
            var url = new Uri(host.Url);
            using var client = new TcpClient();
            using var limit = new CancellationTokenSource(ProbeLimit);
            await client.ConnectAsync(url.IdnHost, url.Port, limit.Token);
        }
        catch (Exception failed) when (failed is OperationCanceledException or SocketException or UriFormatException)
        {
            // A name that does not resolve, or a failure of this host's own network, is no evidence against the other one.
            return failed is OperationCanceledException or SocketException
            {
                SocketErrorCode: SocketError.HostUnreachable or SocketError.HostDown or SocketError.TimedOut,
            } ? HostSign.Silent : HostSign.Answers;
        }
        try
        {
            var status = await members.At(host.Url).StatusAsync().WaitAsync(ProbeLimit);
            // A node that has just started has no generation yet, and has lost nothing.
            return status is { Generation: > 0, LeaseMarginSeconds: <= 0 } && status.HostId == host.Host
                ? HostSign.HasLostStorage : HostSign.Answers;
        }
        catch (Exception failed) when (failed is Refusal or TimeoutException)
        {
            return HostSign.Answers;
        }
    }

    public async Task<bool> IsOffAsync(HostRecord host)
    {
        try
        {
            return !await agents.IsOnAsync(host.Name);
        }
        catch (Refusal)
        {
            // The attempt after the full wait reports the agent's error.
            return false;
        }
    }

    public async Task FenceAsync(HostRecord host)
    {
        await agents.SwitchAsync(host.Name, on: false);
        if (await agents.IsOnAsync(host.Name))
        {
            throw Refusal.Conflict($"the fence agent of '{host.Name}' reported success, but its status says that the host is still on.");
        }
    }

    public Task UnfenceAsync(HostRecord host) => agents.SwitchAsync(host.Name, on: true);
}
