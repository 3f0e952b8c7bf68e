namespace OvirtSpm.Api.Client;

/// <summary>Passes Ctrl-C and SIGTERM to the waits of a command, including those that have no cancellation token.</summary>
static class Interruption
{
    /// <summary>A node that is up answers most requests within this time, and the command can then clean up after them.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    /// <summary>The same for a task of the SPM, which completes its rollback also without the command.</summary>
    public static readonly TimeSpan RollbackGrace = TimeSpan.FromSeconds(5);

    static readonly CancellationTokenSource signaled = new();
    static CancellationTokenSource requests = new();

    public static CancellationToken Signaled => signaled.Token;

    /// <summary>Ends a request soon after the next signal. Those that clean up after an earlier signal run to their end.</summary>
    public static CancellationToken OfRequest => Volatile.Read(ref requests).Token;

    public static void Signal()
    {
        Interlocked.Exchange(ref requests, new()).CancelAfter(Grace);
        signaled.Cancel();
    }
}
