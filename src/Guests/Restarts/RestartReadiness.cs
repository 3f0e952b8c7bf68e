using OvirtSpm.Guests.Definitions;
using OvirtSpm.Health;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Finds the marked guests that could not be restarted if their host failed now. It depends only on its argument.</summary>
static class RestartReadiness
{
    public static IEnumerable<string> Of(RestartSite site)
    {
        var byHost = site.Runs.Where(run => run.IsMarked).GroupBy(run => run.Host);
        foreach (var guests in byHost.OrderBy(one => one.Key, StringComparer.Ordinal))
        {
            if (site.Find(guests.Key) is not { Presence: Presence.Renewing } host)
            {
                continue;
            }
            foreach (var (affected, why) in ProblemsOf(site, host, [.. guests]).Where(problem => problem.Guests is not []))
            {
                yield return $"{Words.Named("guest", [.. affected.Select(run => run.Name).Order(StringComparer.Ordinal)])} could not be "
                    + $"restarted if '{host.Name}' failed: {why}";
            }
        }
    }

    static IEnumerable<(List<OpenRun> Guests, string Why)> ProblemsOf(RestartSite site, HostStanding host, List<OpenRun> guests)
    {
        if (!host.CanBeCutOff)
        {
            yield return (guests, "a fence agent for that host is missing. Create its file in /etc/spm/fence on every other host");
        }
        yield return (guests.FindAll(run => RestartAttempt.AreExhausted(run.Attempts)),
            $"the {RestartAttempt.Limit} attempts of a day are used up. 'spm guest start' on that host renews them");
        var rest = site with { Hosts = [.. site.Hosts.Where(other => other != host)] };
        var free = RestartPlan.FreeMemory(rest);
        if (free.Count == 0)
        {
            yield return (guests, RestartPlan.WhyNoHost(rest.Hosts));
            yield break;
        }
        yield return (WithoutRoom(guests, free), "the receiving hosts have too little memory left");
    }

    /// <summary>Places the guests as <see cref="RestartPlan"/> would.</summary>
    static List<OpenRun> WithoutRoom(List<OpenRun> guests, Dictionary<int, long> free)
    {
        List<OpenRun> left = [];
        foreach (var run in guests.OrderByDescending(run => run.MemoryBytes))
        {
            var (target, bytes) = free.MaxBy(one => one.Value);
            if (bytes < run.MemoryBytes)
            {
                left.Add(run);
                continue;
            }
            free[target] -= run.MemoryBytes;
        }
        return left;
    }
}
