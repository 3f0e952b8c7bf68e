using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Spm;

namespace OvirtSpm.Guests.Tests;

/// <summary>The management controllers of a <see cref="GuestWorld"/>. A host that was switched off stays off.</summary>
sealed class ScriptedPower(GuestWorld world) : IHostFence
{
    /// <summary>The names of the hosts that were switched off, in order.</summary>
    public List<string> Fenced { get; } = [];

    public bool IsReachable { get; set; } = true;

    /// <summary>The hosts for which no host has a fence agent.</summary>
    public List<string> Uncovered { get; } = [];

    public bool Covers(HostRecord host) => !Uncovered.Contains(host.Name);

    public Task<HostSign> ProbeAsync(HostRecord host) => Task.FromResult(Find(host) switch
    {
        { Answers: false } => HostSign.Silent,
        { HasLostStorage: true } => HostSign.HasLostStorage,
        _ => HostSign.Answers,
    });

    public Task<HostSwitch> ReachAsync(HostRecord host)
    {
        if (!IsReachable)
        {
            throw Refusal.Conflict("the controller does not answer.");
        }
        return Task.FromResult(new HostSwitch(!Find(host).HasPower, SwitchOffAsync, () => Task.CompletedTask));

        Task SwitchOffAsync()
        {
            Fenced.Add(host.Name);
            Find(host).PowerOff();
            return Task.CompletedTask;
        }
    }

    GuestHost Find(HostRecord record) => world.Hosts.Single(host => host.Name == record.Name);
}
