namespace OvirtSpm.Leases;

/// <summary>Replaces the watchdog where the file server itself rejects the late writes of an unresponsive host.</summary>
public sealed class ServerFence : IWatchdog
{
    public bool IsUnsafe => false;

    public string Name => "not needed: the file server refuses late writes";

    public bool IsArmed => true;

    public string? Prepare(LeaseTiming timing) => null;

    public string? Feed(TimeSpan expiresAt) => null;

    public void Disarm()
    {
    }
}
