using OvirtSpm.Health;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Finds the marked guests that would not be restarted if their host failed now. It depends only on its argument.</summary>
static class RestartReadiness
{
    public static IEnumerable<string> Of(RestartSite site)
    {
        foreach (var same in AllOf(site).GroupBy(problem => (problem.Guest.Host, problem.Why), problem => problem.Guest.Name))
        {
            yield return $"{Words.Named("guest", [.. same.Order(StringComparer.Ordinal)])} would not be restarted if '{same.Key.Host}' "
                + $"failed: {same.Key.Why}";
        }
    }

    public static int Count(RestartSite site) => AllOf(site).DistinctBy(problem => problem.Guest.Name).Count();

    static IEnumerable<(WantedGuest Guest, string Why)> AllOf(RestartSite site)
    {
        // A guest that may run only on its own host is not meant to survive that host.
        var movable = site.Guests.Where(guest => guest.Hosts?.Any(name => name != guest.Host) != false);
        return movable.GroupBy(guest => guest.Host).OrderBy(one => one.Key, StringComparer.Ordinal)
            .SelectMany(guests => site.Find(guests.Key) is { Presence: Presence.Renewing } host ? ProblemsOf(site, host, guests) : []);
    }

    static IEnumerable<(WantedGuest Guest, string Why)> ProblemsOf(RestartSite site, HostStanding host, IEnumerable<WantedGuest> guests)
    {
        var placement = new Placement([.. site.Hosts.Where(other => other != host)]);
        foreach (var guest in Placement.InTurn(guests))
        {
            if (host.FenceProblem is { } problem)
            {
                yield return (guest, problem);
            }
            if (host.IsInMaintenance && !site.AreFiles)
            {
                yield return (guest, "that host is in maintenance mode, so it would not be fenced. Move its guests away, or run "
                    + $"'spm host maintenance {Shell.Word(host.Name)} off'");
            }
            if (RestartAttempt.AreExhausted(guest.Attempts))
            {
                yield return (guest, $"the {RestartAttempt.Limit} attempts of a day are used up. 'spm guest start' there renews them");
            }
            if (guest.Outside is { } drive)
            {
                yield return (guest, $"the newest data is not in the pool, but in {drive}. Merge or import that drive");
            }
            if (placement.Place(guest).Why is { } why)
            {
                yield return (guest, why);
            }
        }
    }
}
