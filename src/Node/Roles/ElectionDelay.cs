namespace OvirtSpm.Node.Roles;

/// <summary>Computes how long a host defers to others before it competes for an available SPM lease.</summary>
/// <remarks>
/// Simultaneous ballots abort each other and back off at random, so less suitable hosts start later. The delay is bounded, in case the
/// preferred host fails.
/// </remarks>
static class ElectionDelay
{
    /// <summary>The time that a designated successor gets to receive the notice and acquire the lease.</summary>
    public static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(1);

    /// <summary>An unhealthy SPM is better than none, but all other hosts get their chance first.</summary>
    public static readonly TimeSpan SickWait = TimeSpan.FromSeconds(10);

    /// <param name="version">The current version of the lease.</param>
    /// <param name="notice">The last handover notice received.</param>
    /// <param name="deference">The time that a host with a higher preference needs to notice the available lease.</param>
    /// <param name="highestPreference">
    /// The highest preference of the other live hosts that are not in maintenance; 0 if there are none.
    /// </param>
    /// <param name="sick">This host has slow storage, or is isolated on the network (R32).</param>
    /// <param name="rank">See <see cref="Candidate.RankAmong"/>.</param>
    /// <returns>Null if this host must not compete.</returns>
    public static TimeSpan? Wait(int self, ulong version, HandOverNotice? notice, HostPreferences preferences, TimeSpan deference,
        int highestPreference, bool sick, int rank = 0)
    {
        if (preferences.Maintenance)
        {
            return null;
        }
        var isAnnounced = notice?.Epoch == version;
        if (isAnnounced && notice!.Successor == self)
        {
            return TimeSpan.Zero;
        }
        if (sick)
        {
            return SickWait;
        }
        if (isAnnounced && notice!.Stage != HandOverStage.Taken)
        {
            return HeadStart + TurnOf(rank);
        }
        return TurnOf(rank) + (preferences.Preference < highestPreference ? deference : TimeSpan.Zero);
    }

    /// <summary>Each ballot reads the whole lease, so only a few hosts of a large pool start at once.</summary>
    static TimeSpan TurnOf(int rank) => TimeSpan.FromSeconds(rank switch
    {
        < 4 => 0,
        < Candidate.Leading => 2,
        < 64 => 4,
        _ => 5,
    });
}
