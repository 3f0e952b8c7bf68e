namespace OvirtSpm.Node.LeaseService;

/// <summary>A command that runs under a lease, in a process group of its own.</summary>
interface IHeldCommand
{
    /// <summary>Its exit code; 128 + n when signal n ended it.</summary>
    Task<int> Exited { get; }

    /// <summary>Sends SIGTERM to its process group.</summary>
    void Terminate();

    /// <summary>Sends SIGKILL to its process group, and to all other descendants that can be found.</summary>
    void Kill();

    /// <summary>
    /// Sets the boot clock time at which the kernel kills this process, and the command with it. A later call postpones that. The timer
    /// fires even if this process is stopped (SIGSTOP).
    /// </summary>
    void ArmKillTimer(TimeSpan at);
}
