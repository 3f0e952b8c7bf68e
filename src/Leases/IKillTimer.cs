namespace OvirtSpm.Leases;

/// <summary>Kills this process at a given time on the boot clock, even if the process is stopped.</summary>
/// <remarks>
/// R25: a process that is stopped between checking its deadline and writing would issue the write when it resumes. Writes already submitted
/// to the kernel can still land; only a watchdog prevents that.
/// </remarks>
public interface IKillTimer
{
    /// <param name="at">Time since boot on the boot clock; replaces what was set before.</param>
    void Arm(TimeSpan at);

    void Disarm();
}
