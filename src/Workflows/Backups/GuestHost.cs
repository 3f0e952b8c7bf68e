using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Finds the host whose view of a guest a backup needs: its running disks, its definition and its firmware state.</summary>
/// <param name="domains">The surveys of this host.</param>
sealed class GuestHost(WorkflowContext context, IReadOnlyList<DomainSurvey> domains)
{
    /// <param name="on">The name or host id that the user has given.</param>
    /// <returns>The host's name; null for this host, which also saves a stopped guest and reports an unknown one.</returns>
    public async Task<string?> FindAsync(string? guest, string? on)
    {
        if (on is not null)
        {
            return await NameOfAsync(on);
        }
        if (guest is null)
        {
            return null;
        }
        var disks = domains.SelectMany(domain => domain.Disks, (domain, disk) => domain.Describe(disk.Top)).ToList();
        var known = disks.FindAll(disk => disk.HasGuest(guest));
        if (known.Exists(disk => disk.IsHeldHere))
        {
            return null;
        }
        var hosts = known is [] ? await SearchAsync(guest) : [.. known.SelectMany(disk => disk.Domain.OtherWritersOf(disk.Top)).Distinct()];
        if (hosts.Count > 1)
        {
            throw Refusal.Conflict($"guest '{guest}' has active disks on '{string.Join("' and '", hosts)}'. If it is migrating, repeat "
                + "the backup afterwards. Otherwise, specify its host with --on.");
        }
        return hosts.FirstOrDefault();
    }

    /// <summary>Whether another host can have disks in this domain.</summary>
    public static bool IsMember(DomainSurvey domain, string host) => !LocalDomain.Is(domain.Status.Kind)
        && (domain.LiveHosts.Contains(host) || domain.Disks.Any(disk => domain.OtherWritersOf(disk.Top).Contains(host)));

    /// <summary>H14: a backup on the guest's host would also save its disks in the domains that only that host has.</summary>
    /// <param name="domains">The surveys of the guest's host, in all domains that this host has too.</param>
    public static void RequireAllDisks(IReadOnlyList<DomainSurvey> domains, string guest)
    {
        var views = domains.SelectMany(domain => domain.Guests).Where(one => one.Name == guest || $"{one.Uuid}" == guest).ToList();
        var writable = views.SelectMany(view => view.Disks).Where(disk => !disk.ReadOnly).ToList();
        var reached = writable.Where(disk => disk.Volume is not null).Select(disk => disk.Target);
        var all = writable.Select(disk => disk.Target).Union(views.SelectMany(view => view.LocalDisks ?? []));
        if (all.Except(reached).ToList() is [_, ..] others)
        {
            throw Refusal.Conflict($"no backup was written, because guest '{guest}' has disks that are in no domain of this host: "
                + $"{string.Join(", ", others)}. Run the backup on '{domains[0].Status.Name}', or specify the other disks.");
        }
    }

    async Task<string?> NameOfAsync(string host)
    {
        var domain = domains.FirstOrDefault(one => IsMember(one, host))
            ?? domains.FirstOrDefault(one => !LocalDomain.Is(one.Status.Kind)) ?? domains[0];
        await using var node = context.Connect(domain.Node.Url, DomainQuery.ScanTimeout).Toward(host);
        var status = await node.StatusAsync();
        return status.HostId == domain.Status.HostId ? null : status.Name;
    }

    /// <summary>Only its own host knows a guest that is not registered.</summary>
    async Task<List<string>> SearchAsync(string guest)
    {
        HashSet<string> found = [];
        foreach (var domain in domains)
        {
            var writers = domain.Disks.SelectMany(disk => domain.OtherWritersOf(disk.Top));
            var answers = await PoolHosts.AskAsync(context.Connect, domain.Node.Url, writers, node => node.GuestsAsync());
            foreach (var (host, watched, failure) in answers)
            {
                if (failure is not null)
                {
                    context.WarnOnce($"the guests of '{host}' are unknown, because no answer came from there");
                }
                else if (watched!.Any(one => one.Name == guest))
                {
                    found.Add(host);
                }
            }
        }
        return [.. found.Order()];
    }
}
