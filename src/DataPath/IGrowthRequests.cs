namespace OvirtSpm.DataPath;

/// <summary>Asks the SPM for a larger volume.</summary>
public interface IGrowthRequests
{
    /// <summary>
    /// Called when a guest's write is held past the end of the volume. Calls for one volume overlap only if an earlier call has exceeded
    /// the hold limit.
    /// </summary>
    /// <param name="absoluteBytesWanted">The minimum size that covers all currently held writes.</param>
    /// <param name="stop">Cancelled when the volume is deactivated.</param>
    /// <returns><see cref="GrowthAnswer.Granted"/> only after the implementation has grown the export's table.</returns>
    Task<GrowthAnswer> AskAsync(long absoluteBytesWanted, CancellationToken stop);
}

/// <summary>The outcome of an extend request. An exception is treated as <see cref="Later"/>.</summary>
public enum GrowthAnswer
{
    Granted,

    /// <summary>There is no SPM, no reply, or a temporary refusal. The request is retried until the hold limit expires.</summary>
    Later,

    /// <summary>There is no space: held writes fail at once, so that the guest pauses instead of hanging.</summary>
    PoolFull,
}

/// <summary>Adapts a delegate to <see cref="IGrowthRequests"/>.</summary>
public sealed class GrowthCallback(Func<long, CancellationToken, Task<GrowthAnswer>> ask) : IGrowthRequests
{
    public Task<GrowthAnswer> AskAsync(long absoluteBytesWanted, CancellationToken stop) => ask(absoluteBytesWanted, stop);
}
