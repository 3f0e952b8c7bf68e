using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Power;

namespace OvirtSpm.Simulation.Pool;

internal enum AgentBehavior { Fails, Lies, Works, LeavesOff, Unreachable, CallsOff }

/// <summary>One host's fence agent, which takes its time, sometimes fails, and sometimes reports what it did not do.</summary>
/// <remarks>
/// C12: it is never asked to power off a machine that answers, or without a request that needs a disk, or to power on one that was off.
/// </remarks>
internal sealed class SimFence(PoolWorld world, PoolHost owner, SimProcess life, TimeProvider clock) : IHostFence
{
    private readonly HashSet<int> answering = [], liedAbout = [], poweredOff = [];

    public bool Covers(HostRecord host) => true;

    public bool IsConfigured => world.Controller is not null && owner != world.Controller.HostWithoutFiles;

    public IReadOnlyList<IPowerLevel> LevelsOf(HostRecord host) => world.Controller!.LevelsOf(
        world.Hosts[host.Host - 1], new HostSwitch(WasOff: false, () => FenceAsync(host, false), () => UnfenceAsync(host, false)), clock);

    public Task<WithdrawReply> WithdrawAsync(HostRecord host, WithdrawRequest request) => world.Options.Withdraws
        ? world.Network.AskAsync(
            owner, life, clock, host.Url,
            peer => peer.Node?.Withdrawal.WithdrawAsync(request) ?? throw Refusal.Unavailable("its node is starting."), default)
        : Task.FromResult(new WithdrawReply(Withdrawn: false, "it does not know that request"));

    public async Task<HostSwitch> ReachAsync(HostRecord host, IReadOnlyCollection<int> wrongLevels)
    {
        if (world.AgentAnswersAfter > TimeSpan.Zero)
        {
            await Pause.ForAsync(world.AgentAnswersAfter, clock, CancellationToken.None);
        }

        var isOff = world.Agent == AgentBehavior.CallsOff || (world.Hosts[host.Host - 1].IsOff && !world.HidesPowerState);
        return world.Agent == AgentBehavior.Unreachable || wrongLevels.Count > 0 ? throw Refusal.Unavailable("no level can be used.")
            : new HostSwitch(isOff, () => FenceAsync(host, isOff), () => UnfenceAsync(host, isOff));
    }

    public Task<HostSign> ProbeAsync(HostRecord host)
    {
        var target = world.Hosts[host.Host - 1];
        var unanswered = world.IsRouted ? HostSign.Unknown : HostSign.Silent;
        // A lie about a host that gives no sign at all cannot be detected.
        var sign = liedAbout.Remove(host.Host) ? HostSign.Answers
            : target.IsOff || !world.Network.Answers(owner.Id, target.Id) ? unanswered
            : !target.IsFrozen && target.Node?.Withdrawal.Problem is not null ? HostSign.HasWithdrawn
            : !target.IsFrozen && target.Node?.Membership is { Generation: > 0, IsValid: false } ? HostSign.HasLostStorage
            : HostSign.Answers;
        _ = sign != unanswered ? answering.Add(host.Host) : answering.Remove(host.Host);
        return Task.FromResult(sign);
    }

    private async Task FenceAsync(HostRecord host, bool wasOff)
    {
        if (answering.Contains(host.Host))
        {
            world.Fail($"C12, R38: host {owner.Id} fences host {host.Host}, whose machine answers");
        }

        if (owner.DiskRequests == 0)
        {
            world.Fail($"C12, R38: host {owner.Id} fences host {host.Host} although no request needs a disk");
        }

        world.AgentActions.Add("off");
        await Pause.ForAsync(TimeSpan.FromMilliseconds(1 + world.Choice.Pick(3000, "the agent takes")), clock, CancellationToken.None);
        if (world.AgentHangsFor == host.Host)
        {
            await Pause.ForAsync(TimeSpan.FromSeconds(60), clock, CancellationToken.None);
        }

        world.AfterAgentOff?.Invoke();
        switch (world.Agent ?? (AgentBehavior)Math.Min(2, world.Choice.Pick(6, "the agent's behavior")))
        {
            case AgentBehavior.Fails:
                throw Refusal.Unavailable("the fence agent failed.");
            case AgentBehavior.Lies:
                liedAbout.Add(host.Host);
                return;
            case AgentBehavior.CallsOff:
                return;
        }

        world.Stats.Fencings++;
        world.Hosts[host.Host - 1].Reset();
        if (wasOff)
        {
            // An operator switches it on, so that its next boot meets the tag.
            Boot(host, afterSeconds: 15);
        }
        else
        {
            poweredOff.Add(host.Host);
        }
    }

    private Task UnfenceAsync(HostRecord host, bool wasOff)
    {
        if (wasOff)
        {
            world.Fail($"C12, R39: host {owner.Id} powers host {host.Host} on, which it has found off");
        }

        world.AgentActions.Add("on");
        if (poweredOff.Remove(host.Host))
        {
            Boot(host, afterSeconds: 2);
        }

        return Task.CompletedTask;
    }

    private void Boot(HostRecord host, int afterSeconds)
    {
        if (world.Agent != AgentBehavior.LeavesOff)
        {
            world.Hosts[host.Host - 1].RestartAfter(TimeSpan.FromSeconds(afterSeconds));
        }
    }
}
