namespace OvirtSpm.Health;

/// <param name="Report">Null if the host did not respond.</param>
/// <param name="Silence">The error, if the host did not respond.</param>
sealed record HostAnswer(HostReport? Report, string? Silence)
{
    /// <summary>A host or a LUN that takes longer than this counts as unresponsive.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>How far the host's clock is ahead of this one's, beyond what the duration of the query explains.</summary>
    public TimeSpan ClockAhead { get; init; }

    /// <summary>The host is silent because its node has just released the host id, which this node's table does not show yet.</summary>
    public bool HasLeft { get; init; }

    /// <summary>The host is silent because it or this host has just joined, and the other does not accept its key yet.</summary>
    public bool IsJoining { get; init; }

    /// <returns>Null for a host that is not queried, because it has no running node.</returns>
    public static async Task<HostAnswer?> AskAsync(IPoolSource pool, HostReply host, TimeProvider clock)
    {
        if (!host.MayAnswer())
        {
            return null;
        }
        try
        {
            var askedAt = clock.GetUtcNow();
            if (await pool.AskAsync(host).WaitAsync(Timeout, clock) is not { } report)
            {
                return null;
            }
            return new HostAnswer(report, null) { ClockAhead = Distance(report.Status.Time, askedAt, clock.GetUtcNow()) };
        }
        catch (Refusal silent)
        {
            return new HostAnswer(null, silent.Message) { IsJoining = silent.IsHostJoining };
        }
        catch (TimeoutException)
        {
            return new HostAnswer(null, $"no answer within {Timeout.TotalSeconds:0} s");
        }
    }

    static TimeSpan Distance(DateTimeOffset? time, DateTimeOffset from, DateTimeOffset to)
    {
        if (time < from)
        {
            return time.Value - from;
        }
        return time > to ? time.Value - to : TimeSpan.Zero;
    }
}
