using OvirtSpm.Api.Client;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Fences hosts through the power agents of fence-agents.</summary>
sealed class PowerFence(FenceAgents agents, MemberClients members) : IHostFence
{
    public bool Covers(HostRecord host) => host.Url.Length > 0 && agents.Has(host.Name);

    /// <inheritdoc cref="Coordination.Hosts.DiskClaims.WhyUnusable"/>
    public string? WhyUnusable(HostRecord host)
    {
        try
        {
            foreach (var level in agents.LevelsOf(host.Name))
            {
                level.RequireUsable();
            }
            return null;
        }
        catch (Refusal unusable)
        {
            return unusable.Message.TrimEnd('.');
        }
    }

    public async Task<HostSign> ProbeAsync(HostRecord host)
    {
        if (!await MachineProbe.AnswersAsync(host.Url))
        {
            return HostSign.Silent;
        }
        try
        {
            var status = await members.At(host.Url).StatusAsync().WaitAsync(MachineProbe.Limit);
            // A node that has just started has no generation yet, and has lost nothing.
            return status is { Generation: > 0, LeaseMarginSeconds: <= 0 } && status.HostId == host.Host
                ? HostSign.HasLostStorage : HostSign.Answers;
        }
        catch (Exception failed) when (failed is Refusal or TimeoutException)
        {
            return HostSign.Answers;
        }
    }

    public async Task<HostSwitch> ReachAsync(HostRecord host)
    {
        var (level, powered, passedOver) = await agents.ReachAsync(host.Name);
        return new HostSwitch(WasOff: powered is [], () => SwitchOffAsync(host, level), () => FenceLevel.SwitchOnAsync(powered))
        {
            Detour = passedOver is null ? null : $"Fence level {level.Number} was used, because {passedOver}",
        };
    }

    static async Task SwitchOffAsync(HostRecord host, FenceLevel level)
    {
        // R39: the state is read after the last agent has switched, because one live power supply keeps the host running.
        await level.SwitchOffAsync();
        if (await level.FindPoweredAsync() is not [])
        {
            throw Refusal.Conflict($"the fence agent of '{host.Name}' reported success, but its status says that the host is still on.");
        }
    }
}
