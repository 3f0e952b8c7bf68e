using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Spm;

namespace OvirtSpm.Simulation.Pool;

internal enum AgentBehavior { Fails, Lies, Works, LeavesOff }

/// <summary>One host's fence agent, which takes its time, sometimes fails, and sometimes reports what it did not do.</summary>
/// <remarks>C12: it is never asked to power off a machine that answers, or without a request that needs a disk.</remarks>
internal sealed class SimFence(PoolWorld world, PoolHost owner, TimeProvider clock) : IHostFence
{
    private HostSign lastSign;
    private bool hasLied, hasCutPower;

    public bool Covers(HostRecord host) => true;

    public Task CheckAsync(HostRecord host) => Task.CompletedTask;

    public Task<bool> IsOffAsync(HostRecord host) => Task.FromResult(world.Hosts[host.Host - 1].IsOff && !world.HidesPowerState);

    public Task<HostSign> ProbeAsync(HostRecord host)
    {
        var target = world.Hosts[host.Host - 1];
        // A lie about a host that gives no sign at all cannot be detected.
        lastSign = hasLied ? HostSign.Answers
            : target.IsOff || !world.Network.Answers(owner.Id, target.Id) ? HostSign.Silent
            : !target.IsFrozen && target.Node?.Membership is { Generation: > 0, IsValid: false } ? HostSign.HasLostStorage
            : HostSign.Answers;
        hasLied = false;
        return Task.FromResult(lastSign);
    }

    public async Task FenceAsync(HostRecord host)
    {
        if (lastSign == HostSign.Answers)
        {
            world.Fail($"C12, R38: host {owner.Id} fences host {host.Host}, whose machine answers");
        }

        if (owner.DiskRequests == 0)
        {
            world.Fail($"C12, R38: host {owner.Id} fences host {host.Host} although no request needs a disk");
        }

        world.AgentActions.Add("off");
        await Pause.ForAsync(TimeSpan.FromMilliseconds(1 + world.Choice.Pick(3000, "the agent takes")), clock, CancellationToken.None);
        switch (world.Agent ?? (AgentBehavior)Math.Min(2, world.Choice.Pick(6, "the agent's behavior")))
        {
            case AgentBehavior.Fails:
                throw Refusal.Unavailable("the fence agent failed.");
            case AgentBehavior.Lies:
                hasLied = true;
                return;
        }

        world.Stats.Fencings++;
        hasCutPower = true;
        world.Hosts[host.Host - 1].Reset();
    }

    public Task UnfenceAsync(HostRecord host)
    {
        world.AgentActions.Add("on");
        if (hasCutPower && world.Agent != AgentBehavior.LeavesOff)
        {
            world.Hosts[host.Host - 1].RestartAfter(TimeSpan.FromSeconds(2));
        }

        hasCutPower = false;
        return Task.CompletedTask;
    }
}
