namespace OvirtSpm.Leases;

/// <summary>Stands in when no watchdog is configured. Nothing then prevents a late write from a hung host.</summary>
public sealed class NoWatchdog : IWatchdog
{
    public bool IsUnsafe => true;

    public string Name => "none (unsafe)";

    public bool IsArmed => false;

    public string? Prepare(LeaseTiming timing) => null;

    public string? Feed(TimeSpan expiresAt) => null;

    public void Disarm()
    {
    }
}
