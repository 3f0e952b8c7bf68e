namespace OvirtSpm.VolumeOps.Images;

static class Signals
{
    /// <summary>Prepares a signal that runs its continuations asynchronously for <see cref="Task.WhenAny(Task[])"/>.</summary>
    /// <remarks>The wait would otherwise end on the thread pool, which the single-threaded simulation cannot replay.</remarks>
    public static async Task InCallersContext(this Task signal) => await signal;
}
