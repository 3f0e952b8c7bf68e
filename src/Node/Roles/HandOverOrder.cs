namespace OvirtSpm.Node.Roles;

/// <summary>A request for the SPM to step down.</summary>
/// <param name="To">The successor's host id; null for any host that is ready.</param>
/// <param name="Why">The reason, for the log.</param>
sealed record HandOverOrder(int? To, string Why)
{
    readonly TaskCompletionSource<HandOverEnd> end = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<HandOverEnd> Ended => end.Task;

    public void End(HandOverEnd how) => end.TrySetResult(how);
}

/// <summary>The outcome of a request to step down.</summary>
abstract record HandOverEnd
{
    /// <param name="StoppedAt">When the SPM stopped accepting requests, as a timestamp of the role's clock.</param>
    public sealed record Released(int Successor, string Name, ulong Epoch, long StoppedAt) : HandOverEnd;

    /// <summary>The handover did not happen, for example because no host was ready.</summary>
    public sealed record Stayed(string Why) : HandOverEnd;
}
