using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Collects the <see cref="RestartSite"/> on the SPM.</summary>
sealed class RestartSurvey(
    LiveHost host, DefinitionStore store, HostSilence silence, OtherDomains others, RestartHost machine, IRestartTarget own)
{
    static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    public IRestartTarget NodeOf(HostStanding member) => member.Id == host.Id ? own : host.PeerAt(member.Url);

    /// <summary>Other hosts are queried only as far as a marked guest is down.</summary>
    /// <param name="unread">Receives a message for each guest that is left out, because its record cannot be read.</param>
    public async Task<RestartSite> ReadAsync(List<string> unread)
    {
        var runs = await ReadRunsAsync(unread);
        // Maintenance mode may have begun just before the host was switched off.
        await (runs is [] ? Task.CompletedTask : host.Membership.RefreshRecordsInUseAsync(host.Id));
        var site = new RestartSite((await silence.ReadAsync()).Hosts, runs, host.Clock.GetUtcNow(), silence.SteadyFor);
        var down = runs.FindAll(run => run.IsMarked && RestartPlan.IsDown(site, run));
        if (down is [])
        {
            return site;
        }
        var holders = down.SelectMany(run => run.Writers ?? [run.Host]).ToHashSet();
        var elsewhere = ReadRenewingElsewhereAsync();
        return site with { Hosts = await Task.WhenAll(site.Hosts.Select(CompleteAsync)) };

        async Task<HostStanding> CompleteAsync(HostStanding member)
        {
            if (member.Presence != Presence.Silent || !holders.Contains(member.Name))
            {
                return await WithRoomAsync(member);
            }
            return member with { ShowsLife = await machine.AnswersAsync(member.Url) || (await elsewhere).Contains(member.Name) };
        }
    }

    /// <summary>Uses the records as they were last read, so it sends no request to the storage.</summary>
    /// <returns>Null if no marked guest runs.</returns>
    public async Task<RestartSite?> ReadForReadinessAsync()
    {
        var marked = store.Seen.Select(OpenRun.Of).OfType<OpenRun>().Where(run => run.IsMarked).ToList();
        if (marked is [])
        {
            return null;
        }
        var hosts = await Task.WhenAll((await silence.ReadAsync()).Hosts.Select(WithRoomAsync));
        var canBeFenced = hosts.All(successor => successor.Room?.CanFenceSpm != false);
        hosts = [.. hosts.Select(member => member.Id == host.Id ? member with { CanBeCutOff = canBeFenced } : member)];
        return new RestartSite(hosts, marked, host.Clock.GetUtcNow(), silence.SteadyFor);
    }

    async Task<List<OpenRun>> ReadRunsAsync(List<string> unread)
    {
        var guests = await store.ReadAllAsync(await host.Volumes.ReadAsync(), (volume, failed) => unread.Add(
            $"guest '{GuestLabel.NameOf(volume)}' would not be restarted, because its record cannot be read: {failed.Message}"));
        if (!guests.Exists(guest => guest.Record is { IsRunning: true }))
        {
            return [];
        }
        var byDisk = (await host.Node().AskAsync(ListVolumesRequest.WithoutSizes)).ToLookup(volume => volume.DiskId);
        List<OpenRun> runs = [];
        foreach (var guest in guests)
        {
            if (OpenRun.Of(guest) is not { } run)
            {
                continue;
            }
            var disks = guest.Record!.RunDisks?.Select(id => $"{id}") ?? guest.Describe().Disks;
            var volumes = disks.SelectMany(disk => byDisk[disk]).ToList();
            // A host whose map is unreadable may be a writer.
            var writers = volumes.SelectMany(ActiveHost.Of).Where(user => user.Use is ActiveHost.Write or ActiveHost.Unreadable);
            runs.Add(run with { Writers = volumes is [] ? null : [.. writers.Select(user => user.Host).Distinct()] });
        }
        return runs;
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

    async Task<HashSet<string>> ReadRenewingElsewhereAsync() =>
        [.. (await others.AskAllAsync(node => node.RenewingAsync(), QueryTimeout)).Replies.SelectMany(hosts => hosts)];
}
