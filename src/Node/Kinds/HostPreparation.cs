namespace OvirtSpm.Node.Kinds;

/// <summary>What a host needs before a node can serve a domain.</summary>
/// <param name="Location">The domain's location for the settings file, in a form that survives a reboot.</param>
sealed record HostPreparation(string Location, bool NeedsWatchdog = false)
{
    /// <summary>Rows for the plan that the user confirms.</summary>
    public IReadOnlyList<string[]> Plan { get; init; } = [];

    public Action Apply { get; init; } = () => { };
}
