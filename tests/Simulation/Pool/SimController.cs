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

    public IPowerLevel LevelOf(PoolHost host, TimeProvider clock) => new Level(this, host, clock);

    private async Task<PowerState> ReadStateAsync(PoolHost host, TimeProvider clock)
    {
        var isOn = host == Mistaken ? IsOtherMachineOn : !host.IsOff;
        await Pause.ForAsync(answersAfter, clock, CancellationToken.None);
        if (!Answers)
        {
            throw Refusal.Unavailable("the controller does not answer.");
        }

        return isOn ? PowerState.On : PowerState.Off;
    }

    private sealed class Level(SimController controller, PoolHost host, TimeProvider clock) : IPowerLevel
    {
        public int Number => 1;

        public string ReadSettings() => host == controller.Mistaken ? "port=other" : $"port=host{host.Id}";

        public Task<bool> ReportsPowerAsync() => Task.FromResult(true);

        public Task<PowerState> ReadStateAsync() => controller.ReadStateAsync(host, clock);
    }
}
