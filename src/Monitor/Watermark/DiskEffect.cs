namespace OvirtSpm.Monitor.Watermark;

/// <summary>An action that a <see cref="DiskWatch"/> requests. The effects of one step are started in order.</summary>
public abstract record DiskEffect
{
    private DiskEffect() { }

    /// <param name="OffsetBytes">0 clears the threshold. The answer comes back as ThresholdSet or ThresholdFailed.</param>
    public sealed record SetThreshold(string NodeName, long OffsetBytes) : DiskEffect;

    /// <param name="Request">The request number, which the reply repeats; a reply to an older request is stale (R12).</param>
    public sealed record AskExtend(long Request, long AbsoluteBytes) : DiskEffect;

    /// <summary>Schedules a <see cref="DiskInput.RetryDue"/> input after a backoff delay.</summary>
    /// <param name="Failures">Refusals in a row, at least 1.</param>
    public sealed record RetryLater(long Request, int Failures) : DiskEffect;

    /// <summary>This disk has space again and no threshold change is pending, so it does not prevent the guest from resuming.</summary>
    public sealed record Resume : DiskEffect;
}
