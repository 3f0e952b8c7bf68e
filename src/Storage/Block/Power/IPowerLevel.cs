namespace OvirtSpm.Storage.Block.Power;

enum PowerState { On, PartlyOn, Off }

/// <summary>One fence level of one host.</summary>
interface IPowerLevel
{
    int Number { get; }

    /// <summary>R64: its switch, for a host that all its agents have just reported as on.</summary>
    HostSwitch Switch { get; }

    /// <summary>Equal for two states of its files that say the same.</summary>
    /// <exception cref="Refusal">A file cannot be used.</exception>
    string ReadSettings();

    /// <returns>False if the level's "off" is not a power state, as with a cluster manager's.</returns>
    /// <exception cref="Refusal">The level cannot fence.</exception>
    Task<bool> ReportsPowerAsync();

    /// <exception cref="Refusal">An agent has failed.</exception>
    Task<PowerState> ReadStateAsync();
}
