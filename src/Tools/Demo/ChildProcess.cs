using System.Diagnostics;

namespace OvirtSpm.Tools.Demo;

/// <summary>One process that the demo started; it never outlives the demo.</summary>
sealed class ChildProcess(string name, Process process, ProcessIdentity identity, Task logging) : IDisposable
{
    bool disposed;

    public string Name => name;

    public int Pid => identity.Pid;

    /// <summary>Safe to read at any time, even after disposal.</summary>
    public bool HasExited => Volatile.Read(ref disposed) || process.HasExited;

    /// <summary>Valid once <see cref="HasExited"/> is true; 128 + n if signal n terminated the process.</summary>
    public int ExitCode => process.ExitCode;

    /// <summary>The CPU time that the process has used so far, over all its threads.</summary>
    public TimeSpan ProcessorTime => process.TotalProcessorTime;

    public Task WaitForExitAsync(CancellationToken stop) => process.WaitForExitAsync(stop);

    /// <summary>Requests a clean shutdown.</summary>
    public void Terminate() => identity.Signal(Native.SIGTERM);

    /// <summary>Kills the process without letting it clean up.</summary>
    public void Kill() => identity.Signal(Native.SIGKILL);

    public void Freeze() => identity.Signal(Native.SIGSTOP);

    /// <returns>False if the process did not exit in time and was killed.</returns>
    public async Task<bool> EndAsync(TimeSpan gracePeriod)
    {
        Terminate();
        using var timeout = new CancellationTokenSource(gracePeriod);
        try
        {
            await process.WaitForExitAsync(timeout.Token);
            await logging;
            return true;
        }
        catch (OperationCanceledException)
        {
            Kill();
            return false;
        }
    }

    public void Dispose()
    {
        Kill();
        process.WaitForExit(TimeSpan.FromSeconds(5));
        // Set the flag first, so that HasExited stops using the process object before it is disposed.
        Volatile.Write(ref disposed, true);
        process.Dispose();
    }
}
