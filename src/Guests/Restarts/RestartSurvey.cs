using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Health;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Collects the <see cref="RestartSite"/> on the SPM.</summary>
sealed class RestartSurvey(
    LiveHost host, DefinitionStore store, HostSilence silence, OtherDomains others, RestartHost machine, IRestartTarget own)
{
    const int QuestionsPerHost = 4;

    static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Longer than a host takes to reply that it cannot tell.</summary>
    static readonly TimeSpan AnswerTimeout = RestartTarget.StartWait + QueryTimeout;

    public IRestartTarget NodeOf(HostStanding member) => member.Id == host.Id ? own : host.PeerAt(member.Url);

    /// <summary>Other hosts are queried only for a guest that the pool may have to start, or whose node is stopped.</summary>
    /// <param name="unread">Receives a message for each guest that is left out, because its record cannot be read.</param>
    public async Task<RestartSite> ReadAsync(List<string> unread)
    {
        var guests = await ReadGuestsAsync(unread);
        if (guests is not [])
        {
            // Maintenance mode may have begun just before the host was switched off.
            await host.Membership.RefreshRecordsInUseAsync(host.Id);
        }
        var site = await silence.SiteOfAsync(guests);
        var doubtful = guests.FindAll(guest => IsDoubtful(guest, site));
        if (doubtful is [])
        {
            return site;
        }
        var involved = doubtful.SelectMany(guest => guest.Writers ?? []).Concat(doubtful.Select(guest => guest.Host)).ToHashSet();
        var elsewhere = ReadElsewhereAsync();
        var hosts = ManyHosts.AskAsync(site.Hosts, CompleteAsync, host.Clock);
        var asked = await Task.WhenAll(doubtful.GroupBy(guest => guest.Host).Select(same => AskAsync(site.Find(same.Key), same)));
        var answered = asked.SelectMany(some => some).ToList();
        return site with { Hosts = await hosts, Guests = [.. answered.UnionBy(guests, guest => guest.Guest)] };

        async Task<HostStanding> CompleteAsync(HostStanding member)
        {
            if (member.Presence == Presence.Renewing || !involved.Contains(member.Name))
            {
                return await WithRoomAsync(member);
            }
            var (renewing, gone) = await elsewhere;
            var showsLife = member is { IsOff: false, IsHung: false }
                && (renewing.Contains(member.Name) || await machine.ProbeAsync(member.Url) == HostSign.Answers);
            var isGone = await silence.IsGoneAsync(member) || !showsLife && gone.Contains(member.Name);
            var hasLostStorage = showsLife && member.Presence == Presence.Silent
                && await host.Volumes.Claims.ProbeAsync(member.Record!) is HostSign.HasLostStorage or HostSign.HasWithdrawn;
            return member with { ShowsLife = showsLife && !hasLostStorage, HasLostStorage = hasLostStorage, IsGone = isGone };
        }
    }

    /// <summary>Uses the records as they were last read, so it sends no request to the storage.</summary>
    /// <returns>Null if no marked guest runs.</returns>
    public async Task<RestartSite?> ReadForReadinessAsync()
    {
        var wanted = store.Seen.Select(WantedGuest.Of).OfType<WantedGuest>();
        var marked = wanted.Where(guest => guest is { IsMarked: true, IsOpen: true, IsStopWanted: false }).ToList();
        if (marked is [])
        {
            return null;
        }
        var site = await silence.SiteOfAsync(marked);
        var hosts = await ManyHosts.AskAsync(site.Hosts, WithRoomAsync, host.Clock);
        var successor = hosts.FirstOrDefault(member => member.Room?.CanFenceSpm == false);
        var ofSpm = successor is null ? null : $"on '{successor.Name}', {successor.Room!.FenceProblem ?? HostRoom.NoFenceAgent}";
        var used = marked.Select(guest => guest.Host).ToHashSet();
        return site with { Hosts = [.. hosts.Select(member => used.Contains(member.Name) ? WithFenceProblem(member) : member)] };

        HostStanding WithFenceProblem(HostStanding member) => member with
        {
            FenceProblem = member.Id == host.Id ? ofSpm : HostRoom.FenceProblemOf(host, member.Record!),
            IsInMaintenance = member.Room?.IsInMaintenance ?? member.IsInMaintenance,
        };
    }

    static bool IsDoubtful(WantedGuest guest, RestartSite site)
    {
        var standing = GuestStanding.Of(guest, site);
        return guest.IsStartedByPool
            ? guest.Writers is null || standing.State != Standing.Running : standing.QuietHost is { Presence: Presence.Left };
    }

    async Task<List<WantedGuest>> ReadGuestsAsync(List<string> unread)
    {
        var guests = await store.ReadAllAsync(await host.Volumes.ReadAsync(), (volume, failed) => unread.Add(
            $"guest '{GuestLabel.NameOf(volume)}' would not be restarted, because its record cannot be read: {failed.Message}"));
        return await WantedGuest.AmongAsync(guests, host.Node());
    }

    /// <summary>H29: only the last host knows whether a guest was stopped or saved. It saves a noted end before it answers.</summary>
    async Task<List<WantedGuest>> AskAsync(HostStanding? last, IEnumerable<WantedGuest> guests)
    {
        List<WantedGuest> answered = [];
        foreach (var some in guests.Where(_ => last?.Presence == Presence.Renewing).Chunk(QuestionsPerHost))
        {
            var answers = await Task.WhenAll(some.Select(guest => TryAskAsync(last!, guest)));
            answered.AddRange(some.Zip(answers, (guest, answer) => guest with { Answer = answer }));
            if (answers.All(answer => answer is null))
            {
                // A host that hangs must not hold up the guests of the others.
                break;
            }
        }
        return answered;
    }

    async Task<RestartReply?> TryAskAsync(HostStanding last, WantedGuest guest)
    {
        try
        {
            var question = new RestartRequest(guest.Run, guest.Host) { OnlyChecks = true };
            return await NodeOf(last).RestartAsync($"{guest.Guest}", question).WaitAsync(AnswerTimeout, host.Clock);
        }
        catch (Exception silent) when (Defects.IsExpected(silent))
        {
            DiagnosticLog.Tasks.Debug($"'{last.Name}' has not said whether it runs guest '{guest.Name}': {silent.Message}");
            return null;
        }
    }

    async Task<HostStanding> WithRoomAsync(HostStanding member)
    {
        if (member.Presence != Presence.Renewing)
        {
            return member;
        }
        try
        {
            return member with { Room = await NodeOf(member).RestartRoomAsync().WaitAsync(QueryTimeout, host.Clock) };
        }
        catch (Exception silent) when (Defects.IsExpected(silent))
        {
            return member;
        }
    }

    /// <returns>The hosts that renew in another domain, and those that are fenced or confirmed dead there.</returns>
    async Task<(HashSet<string> Renewing, HashSet<string> Gone)> ReadElsewhereAsync()
    {
        var (replies, _) = await others.AskAllAsync(new DefinitionStep.Renewing(""), QueryTimeout);
        return ([.. replies.SelectMany(reply => reply.Names ?? [])], [.. replies.SelectMany(reply => reply.Gone ?? [])]);
    }
}
