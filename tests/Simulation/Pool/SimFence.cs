using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Spm;

namespace OvirtSpm.Simulation.Pool;

/// <summary>One host's fence agent, which takes its time, sometimes fails, and sometimes reports what it did not do.</summary>
/// <remarks>C12: it is never asked to power off a machine that answers.</remarks>
internal sealed class SimFence(PoolWorld world, PoolHost owner, TimeProvider clock) : IHostFence
{
    private HostSign lastSign;
    private bool hasLied;

    public bool Covers(HostRecord host) => true;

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

        await Pause.ForAsync(TimeSpan.FromMilliseconds(1 + world.Choice.Pick(3000, "the agent takes")), clock, CancellationToken.None);
        switch (world.Choice.Pick(6, "the agent's behavior"))
        {
            case 0:
                throw Refusal.Unavailable("the fence agent failed.");
            case 1:
                hasLied = true;
                return;
        }

        world.Stats.Fencings++;
        world.Hosts[host.Host - 1].Reset();
    }

    public Task UnfenceAsync(HostRecord host)
    {
        world.Hosts[host.Host - 1].RestartAfter(TimeSpan.FromSeconds(2));
        return Task.CompletedTask;
    }
}
