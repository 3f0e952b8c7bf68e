using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Storage.Block.Power;

namespace OvirtSpm.Simulation.Pool;

/// <summary>The management controllers, as the fence files of all hosts name them.</summary>
internal sealed class SimController(TimeSpan answersAfter)
{
    /// <summary>The host whose file names another machine.</summary>
    public PoolHost? Mistaken { get; set; }

    public bool IsOtherMachineOn { get; set; }

    public bool Answers { get; set; } = true;

    /// <summary>R58: this host does not beat.</summary>
    public PoolHost? HostWithoutFiles { get; init; }

    /// <summary>The hosts have switched outlets as their second level.</summary>
    public bool HasOutlets { get; set; }

    /// <summary>This host has lost its power with its controller, which then needs 20 s to fail. Its outlets stay on.</summary>
    public PoolHost? Burnt { get; set; }

    public IReadOnlyList<IPowerLevel> LevelsOf(PoolHost host, HostSwitch power, TimeProvider clock) =>
        [.. Enumerable.Range(1, HasOutlets ? 2 : 1).Select(number => new Level(this, number, host, power, clock))];

    private async Task<PowerState> ReadStateAsync(int level, PoolHost host, TimeProvider clock)
    {
        if (host == Burnt && level == 1)
        {
            await Pause.ForAsync(TimeSpan.FromSeconds(20), clock, CancellationToken.None);
            throw Refusal.Unavailable("the controller does not answer.");
        }

        var isOn = host == Mistaken ? IsOtherMachineOn : !host.IsOff || host == Burnt;
        await Pause.ForAsync(answersAfter, clock, CancellationToken.None);
        if (!Answers)
        {
            throw Refusal.Unavailable("the controller does not answer.");
        }

        return isOn ? PowerState.On : PowerState.Off;
    }

    private sealed class Level(SimController controller, int number, PoolHost host, HostSwitch power, TimeProvider clock) : IPowerLevel
    {
        public int Number => number;

        public HostSwitch Switch => power;

        public string ReadSettings() => host == controller.Mistaken ? "port=other" : $"port=host{host.Id}";

        public Task<bool> ReportsPowerAsync() => Task.FromResult(true);

        public Task<PowerState> ReadStateAsync() => controller.ReadStateAsync(number, host, clock);
    }
}
