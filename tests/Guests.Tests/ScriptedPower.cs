using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Power;

namespace OvirtSpm.Guests.Tests;

/// <summary>The management controllers of a <see cref="GuestWorld"/>. A host that was switched off stays off.</summary>
sealed class ScriptedPower(GuestWorld world) : IHostFence
{
    /// <summary>The names of the hosts that were switched off, in order.</summary>
    public List<string> Fenced { get; } = [];

    public bool IsReachable { get; set; } = true;

    /// <summary>R59: the nodes watch each other's power. It takes effect when a node starts.</summary>
    public bool IsWatched { get; set; }

    /// <summary>The hosts for which no host has a fence agent.</summary>
    public List<string> Uncovered { get; } = [];

    public bool Covers(HostRecord host) => !Uncovered.Contains(host.Name);

    public Task<HostSign> ProbeAsync(HostRecord host) => Task.FromResult(Find(host) switch
    {
        { Answers: true, HasWithdrawn: true, Service: not null } => HostSign.HasWithdrawn,
        { Answers: true, HasLostStorage: true, Service: not null } => HostSign.HasLostStorage,
        var machine => machine.Sign,
    });

    public Task<WithdrawReply> WithdrawAsync(HostRecord host, WithdrawRequest request) => Find(host).Answers
        ? Find(host).CallAsync(node => node.Hosts.WithdrawAsync(request)) : Task.FromResult(new WithdrawReply(false, "it does not answer"));

    public bool IsConfigured => true;

    public IReadOnlyList<IPowerLevel> LevelsOf(HostRecord host) => [new Level(this, Find(host))];

    public Task<HostSwitch> ReachAsync(HostRecord host, IReadOnlyCollection<int> wrongLevels)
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

    sealed class Level(ScriptedPower power, GuestHost host) : IPowerLevel
    {
        public int Number => 1;

        public HostSwitch Switch => throw new NotSupportedException("these hosts have no separate networks");

        public string ReadSettings() => host.Name;

        public Task<bool> ReportsPowerAsync() => Task.FromResult(true);

        public Task<PowerState> ReadStateAsync() => power.IsReachable
            ? Task.FromResult(host.HasPower ? PowerState.On : PowerState.Off) : throw Refusal.Conflict("the controller does not answer.");
    }
}
