namespace OvirtSpm.Node.Offline;

/// <summary>The options for adopting an oVirt domain.</summary>
/// <param name="Wait">Hosts that stopped renewing are waited for until they are proven dead.</param>
sealed record AdoptionOptions(int IoTimeoutSeconds = 10, int WatchdogTimeoutSeconds = 60, bool Wait = false)
{
    /// <summary>Asks the user whether the hosts that still hold host ids are powered off.</summary>
    public Func<bool> Confirm { get; init; } = () => true;
}
