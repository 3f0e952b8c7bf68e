namespace OvirtSpm.Node.Roles;

/// <summary>R26: the system service that suspends this machine, and lets clients delay a suspend.</summary>
interface ISleepInhibitor
{
    /// <exception cref="IOException">The service does not respond.</exception>
    Task<ISleepManager> ConnectAsync(CancellationToken stop);
}

/// <summary>A connection that reports every suspend from the time it is opened. Calls must not overlap.</summary>
interface ISleepManager : IDisposable
{
    /// <summary>Takes a lock that delays a suspend until <see cref="Release"/> is called.</summary>
    /// <exception cref="IOException">The service refused or did not respond.</exception>
    Task InhibitAsync(CancellationToken stop);

    void Release();

    /// <returns>True: the machine is about to sleep. False: it is awake again.</returns>
    /// <exception cref="IOException">The connection is gone.</exception>
    Task<bool> NextAsync(CancellationToken stop);
}
