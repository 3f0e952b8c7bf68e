namespace OvirtSpm.Node.Roles;

/// <summary>The polling intervals of the role loop, derived from the pool's T.</summary>
/// <remarks>
/// Changes become visible through renewals, every 2 T, or are announced by messages. Much faster polling would only add storage load from
/// every host.
/// </remarks>
sealed record RolePace(TimeSpan IoTimeout)
{
    /// <summary>
    /// How often a follower polls the lease. It bounds how long a released lease goes unnoticed without a handover notice.
    /// </summary>
    public TimeSpan Poll { get; } = Clamp(IoTimeout / 5, TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(2));

    /// <summary>The longest poll interval during an open term, whose SPM renews every second.</summary>
    public static readonly TimeSpan OpenPoll = TimeSpan.FromSeconds(1);

    /// <summary>The delay before the next poll after an election that other hosts may have contested.</summary>
    public static readonly TimeSpan AfterRace = TimeSpan.FromMilliseconds(200);

    /// <summary>How often a follower rereads the host records. A change of SPM triggers a read immediately.</summary>
    public TimeSpan Records { get; } = Clamp(IoTimeout, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(10));

    /// <summary>How often the SPM checks its lease for a request record, and considers stepping down.</summary>
    public TimeSpan Requests { get; } = Clamp(IoTimeout / 10, TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(1));

    /// <summary>Two poll intervals, after which a host with a higher preference has also seen the lease.</summary>
    public TimeSpan Deference => 2 * Poll;

    static TimeSpan Clamp(TimeSpan time, TimeSpan least, TimeSpan most) => time < least ? least : time > most ? most : time;
}
