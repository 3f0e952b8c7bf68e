namespace OvirtSpm.DataPath.Nbd;

/// <summary>Tracks the requests that were still in flight when their connection ended.</summary>
/// <remarks>
/// Suppose that write A is queued in the device when the connection breaks. The client reconnects, resends A, and then overwrites it with
/// B. If the first A lands after that, B is lost. All modifications and all new handshakes therefore wait until the orphaned requests have
/// completed.
/// </remarks>
internal sealed class NbdOrphans
{
    readonly Lock guard = new();
    volatile Task pending = Task.CompletedTask;

    /// <summary>Completes when all requests orphaned so far have completed.</summary>
    public Task Returned => pending;

    public void Add(Task drained)
    {
        lock (guard)
        {
            pending = pending.IsCompleted ? drained : Task.WhenAll(pending, drained);
        }
    }
}
