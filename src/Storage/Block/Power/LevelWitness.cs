namespace OvirtSpm.Storage.Block.Power;

/// <summary>R60: what one fence level, with one content of its files, has reported about one boot of a host. It does no I/O.</summary>
/// <param name="settings">Null if its files cannot be used.</param>
sealed class LevelWitness(IPowerLevel level, string? settings, TimeSpan firstAt)
{
    static readonly TimeSpan Routine = TimeSpan.FromMinutes(10), Troubled = TimeSpan.FromMinutes(2), Soon = TimeSpan.FromSeconds(15);

    /// <summary>The first read after a report, and a renewal that was in flight, may both predate it.</summary>
    const int ChangesThatRefute = 3;

    int? changesSinceOff;
    bool hasFailed;

    public IPowerLevel Level => level;

    public string? Settings => settings;

    public TimeSpan DueAt { get; private set; } = firstAt;

    /// <summary>It has reported "on", so its "off" is evidence.</summary>
    public bool IsWitnessed { get; private set; }

    /// <summary>It has reported "off", and the host has renewed afterwards.</summary>
    public bool IsWrong { get; private set; }

    /// <summary>Some of its agents have reported "off", and others "on".</summary>
    public bool IsPartlyOn { get; private set; }

    /// <summary>Why it has failed twice in a row; otherwise null.</summary>
    public string? Failure { get; private set; }

    /// <param name="reportsPower">False for a level that never gives a proof.</param>
    public void NoteState(TimeSpan now, PowerState state, bool reportsPower = true)
    {
        (hasFailed, Failure, IsPartlyOn) = (false, null, state == PowerState.PartlyOn);
        if (state == PowerState.Off)
        {
            // A proof that rests on this report keeps its place. The next one needs a new witness.
            (IsWitnessed, DueAt) = (false, now + (IsWrong ? Troubled : Soon));
            changesSinceOff ??= reportsPower ? 0 : null;
            return;
        }
        (IsWitnessed, IsWrong, changesSinceOff, DueAt) = (reportsPower && state == PowerState.On, false, null, now + Routine);
        DueAt = IsPartlyOn ? now + Troubled : DueAt;
    }

    public void NoteFailure(TimeSpan now, string why)
    {
        (Failure, DueAt) = hasFailed ? (why, now + Troubled) : (null, now + Soon);
        hasFailed = true;
    }

    /// <summary>The host has renewed its host id in this boot.</summary>
    public void NoteRenewal() => IsWrong |= ++changesSinceOff >= ChangesThatRefute;
}
