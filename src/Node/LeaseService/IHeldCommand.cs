namespace OvirtSpm.Node.LeaseService;

/// <summary>A command that runs under a lease, in a process group of its own.</summary>
interface IHeldCommand
{
    /// <summary>The command's exit code; 128 + n if signal n killed it.</summary>
    Task<int> Exited { get; }

    /// <summary>Sends SIGTERM to the command's process group.</summary>
    void Terminate();

    /// <summary>Sends SIGKILL to the command's process group, and to all other descendants that can be found.</summary>
    void Kill();

    /// <summary>
    /// Sets the boot clock time at which the kernel kills this process, and the command with it. A later call postpones that. The timer
    /// fires even if this process is stopped (SIGSTOP).
    /// </summary>
    void ArmKillTimer(TimeSpan at);
}
