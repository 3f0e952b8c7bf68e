namespace OvirtSpm.Storage.Block.Power;

/// <summary>R59: the evidence that a host is off, since it last renewed its host id or answered. It does no I/O.</summary>
/// <param name="since">When that sign of life was seen.</param>
sealed class OffProof(TimeSpan since)
{
    /// <summary>The renewal that a host owes may be this late before the host is probed.</summary>
    static readonly TimeSpan Slack = TimeSpan.FromSeconds(1.5);

    static readonly TimeSpan Beat = TimeSpan.FromSeconds(1);

    TimeSpan? offAt;
    IReadOnlyList<string> ended = [];

    public TimeSpan Since => since;

    /// <summary>The result of the last probe that has failed. One that is answered replaces this object.</summary>
    public HostSign? FailedProbe { get; set; }

    public bool IsUnreachable => FailedProbe is not null;

    /// <summary>R64: the first of the witnessed levels that have reported "on" during this silence.</summary>
    public LevelWitness? Powered { get; set; }

    /// <summary>R64: as of the last read, the host may be powered off without R38's wait.</summary>
    public bool IsHung { get; set; }

    public bool WasHung { get; set; }

    /// <summary>When a level was last asked.</summary>
    public TimeSpan? AskedAt { get; set; }

    public bool IsReportedOff => offAt is not null;

    /// <summary>The tags of the boots that have ended; null until that is proven.</summary>
    public IReadOnlyList<string>? Boots { get; private set; }

    /// <summary>The time for a write that has left a host to land.</summary>
    public static TimeSpan SettleTime(TimeSpan ioTimeout) => ioTimeout / 2;

    /// <param name="boots">H1: these were read before the level was asked, so each has ended by now.</param>
    public void NoteOff(TimeSpan now, IReadOnlyList<string> boots) => (offAt, ended) = (now, boots);

    public bool IsSuspect(PromptTime time, TimeSpan ioTimeout, bool beats) =>
        time.After(since) > (beats ? Beat : LeaseTiming.JoinFreeOf(ioTimeout) + LeaseTiming.RenewalPause) + Slack;

    /// <returns>Whether the proof has become complete now.</returns>
    public bool TryComplete(PromptTime time, TimeSpan ioTimeout, bool beats)
    {
        var limit = beats ? LeaseTiming.BeatWatchTime(ioTimeout) : LeaseTiming.CloneWatchTime(ioTimeout);
        var hasSettled = offAt is { } off && time.After(off) >= SettleTime(ioTimeout);
        if (Boots is not null || !IsUnreachable || !hasSettled || time.After(since) <= limit)
        {
            return false;
        }
        Boots = ended;
        return true;
    }
}
