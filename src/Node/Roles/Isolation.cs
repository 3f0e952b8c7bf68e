namespace OvirtSpm.Node.Roles;

/// <summary>R32: an SPM that most others cannot reach leaves the role to one that more of them can. Pure; one for each life of a host id.</summary>
/// <remarks>
/// The host that reaches most never gives the role away, so after the last change of the network it moves once. Where everybody is cut
/// off alike nobody reaches more, and nothing moves.
/// </remarks>
sealed class Isolation
{
    /// <summary>Before an SPM gives the role away. Hosts miss each other about 5 s after the last message: 10 s in all.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>An SPM that is cut off, and leads since nobody else did, tries no sooner whether somebody does.</summary>
    public static readonly TimeSpan Kept = TimeSpan.FromMinutes(5);

    /// <summary>Before a host whose network failed asks for the role because it is preferred: the network may fail again.</summary>
    public static readonly TimeSpan Recovery = TimeSpan.FromSeconds(60);

    TimeSpan? since, last, keptUntil;
    ulong? givenAway;
    NetworkSight? seen;

    /// <summary>More than half of the others are not reached, and one of them reaches more. This host leaves a free lease to others first.</summary>
    public bool IsCutOff => since is not null;

    /// <summary>For people; null unless it has lasted.</summary>
    public string? Problem { get; private set; }

    public void Look(TimeSpan now, NetworkSight? sight)
    {
        var isCutOff = sight is { Others: >= 2 } && 2 * sight.Reached < sight.Others && sight.MostReachedElsewhere > sight.Reached;
        (seen, since, last) = (sight, isCutOff ? since ?? now : null, isCutOff ? now : last);
        keptUntil = IsWell(now) ? null : keptUntil;
        Problem = now - since >= Patience
            ? "this host reaches fewer than half of the other hosts over the network, and another host reaches more. Check this host's network cable, switch port, address and firewall. Until then the SPM role goes to another host if one takes it"
            : null;
    }

    /// <param name="epoch">One above that of the term that was given away: nobody has led since.</param>
    public void BeginTerm(TimeSpan now, ulong epoch) => keptUntil = IsCutOff || epoch == givenAway + 1 ? now + Kept : null;

    /// <returns>Why the SPM should give the role away; null while it should not.</returns>
    public string? WhyStepDown(TimeSpan now) => Problem is null || now < keptUntil ? null
        : $"this host reaches {seen!.Reached} of {seen.Others} other hosts over the network, and another host reaches {seen.MostReachedElsewhere}";

    public void GiveAway(ulong epoch) => givenAway = epoch;

    /// <summary>The lease is as this host gave it away. If nobody else takes it, this host does, also in maintenance.</summary>
    public bool IsUntaken(ulong version) => version == givenAway;

    /// <summary>The network of this host is well, and has been for a while.</summary>
    public bool IsWell(TimeSpan now) => !(now - last < Recovery);
}
