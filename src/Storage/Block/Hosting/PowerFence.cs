using OvirtSpm.Api.Client;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Storage.Block.Power;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Fences hosts through the power agents of fence-agents.</summary>
sealed class PowerFence(FenceAgents agents, MemberClients members) : IHostFence
{
    public bool Covers(HostRecord host) => host.Url.Length > 0 && agents.Has(host.Name);

    public bool IsConfigured => agents.Hosts is not [] || agents.Has(FenceAgents.DefaultFile);

    public IReadOnlyList<IPowerLevel> LevelsOf(HostRecord host) =>
        [.. agents.LevelsOf(host.Name).Select(level => new Level(host, level))];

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
        var sign = await MachineProbe.ProbeAsync(host.Url);
        if (sign != HostSign.Answers)
        {
            return sign;
        }
        try
        {
            var status = await members.At(host.Url).StatusAsync().WaitAsync(MachineProbe.Limit);
            if (status.HostId == host.Host && status.Ranked is [{ Code: ProblemCode.HostWithdrawn }])
            {
                return HostSign.HasWithdrawn;
            }
            // A node that has just started has no generation yet, and has lost nothing.
            return status is { Generation: > 0, LeaseMarginSeconds: <= 0 } && status.HostId == host.Host
                ? HostSign.HasLostStorage : HostSign.Answers;
        }
        catch (Exception failed) when (failed is Refusal or TimeoutException)
        {
            return HostSign.Answers;
        }
    }

    public async Task<WithdrawReply> WithdrawAsync(HostRecord host, WithdrawRequest request) =>
        await MachineProbe.ProbeAsync(host.Url) == HostSign.Answers
            ? await members.At(host.Url).WithdrawAsync(request) : new(Withdrawn: false, "it does not answer");

    public async Task<HostSwitch> ReachAsync(HostRecord host, IReadOnlyCollection<int> wrongLevels)
    {
        var (level, powered, passedOver) = await agents.ReachAsync(host.Name, wrongLevels);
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

    sealed class Level(HostRecord host, FenceLevel level) : IPowerLevel
    {
        public int Number => level.Number;

        public HostSwitch Switch => new(WasOff: false, () => SwitchOffAsync(host, level), () => FenceLevel.SwitchOnAsync(level.Agents));

        public string ReadSettings()
        {
            level.RequireUsable();
            return string.Join("\n\n", level.Agents.Select(agent => agent.ReadSettings()));
        }

        public async Task<bool> ReportsPowerAsync()
        {
            await level.RequirePowerAgentsAsync();
            return level.Agents.All(agent => agent.ReportsPower());
        }

        public async Task<PowerState> ReadStateAsync() => (await level.FindPoweredAsync()).Count switch
        {
            0 => PowerState.Off,
            var powered when powered < level.Agents.Count => PowerState.PartlyOn,
            _ => PowerState.On,
        };
    }
}
