namespace OvirtSpm.Guests.Restarts;

/// <summary>What happens next with a guest that is not as it is wanted.</summary>
/// <param name="Targets">The hosts to try, in order. Empty if the guest is not started now.</param>
/// <param name="Why">Why the pool does not start a guest that it otherwise would.</param>
sealed record RestartDecision(WantedGuest Guest, GuestStanding Standing, IReadOnlyList<HostStanding> Targets, string? Why = null)
{
    /// <summary>The guest only has to wait, so the guests of later orders wait too.</summary>
    public bool IsPending { get; init; }

    /// <summary>The host on which an attempt is under way.</summary>
    public string? StartsOn { get; init; }
}

/// <summary>Decides which guests are restarted, where, and which hosts may be fenced for that. It depends only on its arguments.</summary>
static class RestartPlan
{
    /// <summary>H21: the time that a host gets to boot after a power cut or a shutdown.</summary>
    public static readonly TimeSpan BootTime = TimeSpan.FromMinutes(10);

    /// <summary>Lets the host free the memory of the QEMU that has crashed.</summary>
    static readonly TimeSpan CrashPause = TimeSpan.FromSeconds(10);

    public static List<RestartDecision> Of(RestartSite site)
    {
        var placement = new Placement(site.Hosts);
        List<RestartDecision> decisions = [];
        foreach (var guest in Placement.InTurn(site.Guests))
        {
            var standing = GuestStanding.Of(guest, site);
            if (standing.State is Standing.Running or Standing.Stopped)
            {
                continue;
            }
            var isStarted = standing.State == Standing.Down && guest.IsStartedByPool;
            decisions.Add(isStarted ? Decide(site, guest, standing, placement) : new(guest, standing, []));
        }
        return decisions;
    }

    /// <param name="admitted">The guests that a target has admitted.</param>
    /// <returns>Null if the host must not be fenced.</returns>
    public static FenceOrder? FenceOf(RestartSite site, string holder, IReadOnlyCollection<Guid> admitted)
    {
        if (site.Find(holder) is not { Presence: Presence.Silent, ShowsLife: false } host || MayBeBooting(site, host))
        {
            return null;
        }
        // H20: a fence ends with the power on, which would surprise an operator who is repairing the host.
        if (host.IsInMaintenance)
        {
            return null;
        }
        if (host.HasLostStorage)
        {
            var order = new FenceOrder(holder, OnlyIfOff: true) { Withdraw = [.. MarkedOn(site, holder).Select(guest => guest.Guest)] };
            return host.IsGone || StrandedOn(site, holder, admitted) is [] ? order : null;
        }
        // H22: one switch may carry both the storage and the management network.
        var members = site.Hosts.Where(one => one.Presence != Presence.Left).ToList();
        return new FenceOrder(holder, OnlyIfOff: 2 * members.Count(one => one.Presence == Presence.Silent) > members.Count);
    }

    /// <summary>R65: the names of the marked guests that a withdrawal would end, although no host would start them.</summary>
    public static List<string> StrandedOn(RestartSite site, string holder, IReadOnlyCollection<Guid> admitted) =>
        [.. MarkedOn(site, holder).Where(guest => !guest.IsStopWanted && !admitted.Contains(guest.Guest)).Select(guest => guest.Name)];

    static IEnumerable<WantedGuest> MarkedOn(RestartSite site, string holder) => site.Guests.Where(
        guest => guest is { IsMarked: true, IsOpen: true } && (guest.Host == holder || guest.Writers?.Contains(holder) == true));

    static bool MayBeBooting(RestartSite site, HostStanding host) =>
        host is { Presence: Presence.Silent, IsSeen: false, IsGone: false } && site.SteadyFor < BootTime;

    static RestartDecision Decide(RestartSite site, WantedGuest guest, GuestStanding standing, Placement placement)
    {
        if (WhyHeldBack(site, guest) is { } why)
        {
            return new(guest, standing, [], why) { StartsOn = GuestStanding.RestarterOf(guest, site) };
        }
        if (WhyPending(site, guest) is { } wait)
        {
            return new(guest, standing, [], wait) { IsPending = true, StartsOn = guest.Answer?.StartsOn };
        }
        // Only the last host has the saved memory, and autostart means no other host.
        var staysHome = guest.Down == DownCause.Saved || !guest.IsMarked;
        var (targets, whyNot) = placement.Place(staysHome ? guest with { Hosts = [guest.Host] } : guest);
        if (whyNot is not null && guest.IsOpen && site.Find(guest.Host) is { HasLostStorage: true, IsGone: false })
        {
            return new(guest, standing, [], $"{whyNot}. It resumes when the paths of '{guest.Host}' to the storage return");
        }
        return new(guest, standing, targets, whyNot is null ? null : $"{whyNot}. {StartAdvice(guest)}");
    }

    static string StartAdvice(WantedGuest guest)
    {
        var command = $"'spm guest start {Shell.Name(guest.Name)}'";
        return guest.Down == DownCause.Saved
            ? $"Resume it on '{guest.Host}' with {command}" : $"To start it on a host, run {command} there";
    }

    static string? WhyHeldBack(RestartSite site, WantedGuest guest)
    {
        // H32: even its own host would get the pool's definition.
        if (guest.Outside is { } drive)
        {
            return $"its newest data is not in the pool, but in {drive}. {OutsideData.Advice(guest.Name, guest.Host, drive)}";
        }
        // H32: autostart means the last host, to which the guest may have been forced once.
        if (guest is { IsMarked: false, Down: not DownCause.Saved, Hosts: { } allowed } && !allowed.Contains(guest.Host))
        {
            return Advice.AllowHost(guest.Name, allowed, guest.Host);
        }
        if (RestartAttempt.AreExhausted(guest.Attempts))
        {
            return $"it has used up its {RestartAttempt.Limit} attempts, which 'spm events' shows. {StartAdvice(guest)}";
        }
        if (RestartAttempt.IsTooSoon(guest.Attempts, site.Now))
        {
            return $"its restart on '{guest.Attempts[^1].Host}' has not lasted, as 'spm events' shows. The next attempt follows after "
                + $"{RestartAttempt.Gap.TotalMinutes:0} minutes";
        }
        return null;
    }

    static string? WhyPending(RestartSite site, WantedGuest guest)
    {
        if (guest.Answer is { Outcome: RestartOutcome.Waits } answer)
        {
            return answer.Why;
        }
        if (guest.Down == DownCause.Crashed)
        {
            return guest.DownFor < CrashPause ? $"the pool waits {CrashPause.TotalSeconds:0} s after a crash" : null;
        }
        if (guest.Down == DownCause.Rebooted)
        {
            return null;
        }
        if (!guest.IsOpen)
        {
            var isAway = guest.Answer is null && site.Find(guest.Host) is { IsGone: false };
            return isAway && guest.DownFor < BootTime
                ? $"'{guest.Host}' gets {BootTime.TotalMinutes:0} minutes to boot. {StartAdvice(guest)}" : null;
        }
        var holders = (guest.Writers ?? [guest.Host]).Select(site.Find).OfType<HostStanding>();
        if (holders.FirstOrDefault(host => MayBeBooting(site, host)) is not { } late)
        {
            return null;
        }
        return $"'{late.Name}' has not been seen since the SPM's storage returned, so it gets {BootTime.TotalMinutes:0} minutes to "
            + (late.HasLostStorage ? "regain its own" : "boot");
    }
}
