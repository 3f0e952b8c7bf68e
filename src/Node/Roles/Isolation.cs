namespace OvirtSpm.Node.Roles;

/// <summary>
/// R32: decides when an SPM that is isolated on the network should step down for a better connected host. Each generation of a host id has
/// its own instance.
/// </summary>
/// <remarks>
/// The best connected host never steps down, so the role stops moving once the network is stable. If all hosts are equally isolated, it
/// does not move at all.
/// </remarks>
sealed class Isolation
{
    /// <summary>How long the isolation must last before the SPM steps down. Probes and reports take about 7 s more.</summary>
    public static readonly TimeSpan StepDownDelay = TimeSpan.FromSeconds(3);

    /// <summary>How long an isolated host keeps the role after no other host took it, before it tries to step down again.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(5);

    /// <summary>How long a preferred host waits after its isolation before it requests the role, in case the network fails again.</summary>
    public static readonly TimeSpan Recovery = TimeSpan.FromSeconds(60);

    TimeSpan? since, last, keptUntil, givenAt;
    ulong? givenAway;
    NetworkView? seen;

    /// <summary>
    /// This host reaches fewer than half of the others, and another host reaches more. It then defers to them in elections.
    /// </summary>
    public bool IsCutOff => since is not null;

    /// <summary>A warning for the operator; null until the isolation has lasted for <see cref="StepDownDelay"/>.</summary>
    public string? Problem { get; private set; }

    public void Update(TimeSpan now, NetworkView? view)
    {
        var isCutOff = IsIsolated(view);
        (seen, since, last) = (view, isCutOff ? since ?? now : null, isCutOff ? now : last);
        keptUntil = IsStable(now) ? null : keptUntil;
        Problem = now - since >= StepDownDelay
            ? "this host reaches fewer than half of the other hosts over the network, and another host reaches more. Check this host's network cable, switch port, address and firewall. Until then the SPM role goes to another host if one takes it"
            : null;
    }

    /// <param name="epoch">The new epoch. If it directly follows the one that this host gave up, no other host took the role.</param>
    public void BeginTerm(TimeSpan now, ulong epoch)
    {
        // If the network returned just as this host stepped down, it took the role back before the others had their turn.
        var wasDeclined = epoch == givenAway + 1 && now - givenAt >= StepDownDelay;
        keptUntil = IsCutOff || wasDeclined ? now + RetryDelay : null;
    }

    /// <returns>Why the SPM should step down; null if it should not.</returns>
    /// <remarks>Each unreached host must have failed again since the isolation began, because the network may have returned.</remarks>
    public string? WhyStepDown(TimeSpan now) => Problem is null || now < keptUntil || !(seen?.ProbedAt >= since) ? null
        : $"this host reaches {seen.Reached} of {seen.Others} other hosts over the network, and another host reaches "
            + $"{seen.MostReachedElsewhere}";

    public void GiveAway(TimeSpan now, ulong epoch) => (givenAt, givenAway) = (now, epoch);

    /// <summary>No host has acquired the lease since this one stepped down. This host then takes it back, even in maintenance.</summary>
    public bool IsUntaken(ulong version) => version == givenAway;

    /// <summary>True if this host has not been isolated within <see cref="Recovery"/>.</summary>
    public bool IsStable(TimeSpan now) => !(now - last < Recovery);

    static bool IsIsolated(NetworkView? view) =>
        view is { Others: >= 2 } && 2 * view.Reached < view.Others && view.MostReachedElsewhere > view.Reached;
}
