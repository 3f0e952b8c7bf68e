using System.Collections.Concurrent;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Leases;
using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Tells from this node's table of host ids which members renew, are silent, or have left.</summary>
sealed class HostSilence(LiveHost host)
{
    /// <summary>The last view of each host that seemed silent, and whether its sector has confirmed that.</summary>
    readonly ConcurrentDictionary<int, (TimeSpan Since, bool IsSilent)> checks = [];

    readonly ConcurrentDictionary<int, (TimeSpan Since, HostRecord? Record)> formerRecords = [];

    public TimeSpan SteadyFor => host.Membership.Keeper?.SteadyFor ?? TimeSpan.Zero;

    TimeSpan Now => host.Clock.GetElapsedTime(0);

    IEnumerable<HostView> Views => (host.Membership.Keeper?.Hosts.Snapshot() ?? []).Where(view => view.Id < OfflineHostIds.First);

    /// <summary>The names of the members that this node has recently seen renew.</summary>
    public List<string> Renewing() =>
    [
        .. Views.Where(view => view.State == HostState.Live && SteadyFor > TimeSpan.Zero && !SeemsSilent(view))
            .Select(view => host.Membership.RecordOf(view.Id, view.Generation)?.Name).OfType<string>(),
    ];

    /// <summary>Reads the storage only for a host that has just joined or fallen silent.</summary>
    /// <returns>The members, and a text that changes whenever one of them joins, leaves or falls silent.</returns>
    public async Task<(List<HostStanding> Hosts, string Signature)> ReadAsync()
    {
        List<HostStanding> hosts = [];
        List<string> signature = [];
        foreach (var view in Views)
        {
            var (isOff, isHung) = (host.Volumes.Claims.IsOff(view.Id), host.Volumes.Claims.IsHung(view.Id));
            var presence = isOff || isHung ? Presence.Silent : await PresenceOfAsync(view);
            signature.Add($"{view.Id} {view.Generation} {presence} {isOff} {isHung}");
            if (await RecordOfAsync(view) is { Url.Length: > 0 } record)
            {
                hosts.Add(new(view.Id, record.Name, record.Url, presence)
                {
                    Record = record, Generation = view.Generation, IsInMaintenance = record.Maintenance, IsOff = isOff,
                    IsHung = isHung, IsSeen = isOff || isHung || IsSeen(view),
                });
            }
        }
        return (hosts, string.Join(',', signature));
    }

    public async Task<RestartSite> SiteOfAsync(IReadOnlyList<WantedGuest> guests)
    {
        var used = guests.Where(guest => guest.IsOpen).Select(guest => guest.Host).ToHashSet();
        List<HostStanding> hosts = [];
        foreach (var member in (await ReadAsync()).Hosts)
        {
            hosts.Add(member with { IsGone = used.Contains(member.Name) && await IsGoneAsync(member) });
        }
        return new(hosts, guests, host.Clock.GetUtcNow(), SteadyFor) { AreFiles = host.Volumes.AreFiles };
    }

    /// <summary>H29: whether the last boot of a host that does not renew is fenced, or the host is confirmed dead.</summary>
    public async Task<bool> IsGoneAsync(HostStanding member) => member.Presence != Presence.Renewing
        && (host.Volumes.IsFenced(member.Record!)
            || await new MemberRecordStore(host.Membership.ControlArea).IsClosedAsync(member.Id, member.Generation));

    /// <returns>The names of the members for which <see cref="IsGoneAsync"/> holds.</returns>
    public async Task<List<string>> GoneAsync()
    {
        List<string> names = [];
        foreach (var member in (await ReadAsync()).Hosts)
        {
            if (await IsGoneAsync(member))
            {
                names.Add(member.Name);
            }
        }
        return names;
    }

    /// <summary>A host that has died while it joined has only the record of its former generation.</summary>
    async Task<HostRecord?> RecordOfAsync(HostView view)
    {
        if (host.Membership.RecordOf(view.Id, view.Generation) is { } current)
        {
            return current;
        }
        if (!formerRecords.TryGetValue(view.Id, out var former) || former.Since != view.Since)
        {
            formerRecords[view.Id] = former = (view.Since, await host.Membership.ReadRecordAsync(view.Id));
        }
        return former.Record;
    }

    bool SeemsSilent(HostView view)
    {
        var ioTimeout = new[] { view.IoTimeout, host.Membership.Timing.IoTimeout }.Max();
        return view.Id != host.Id && Now - view.Since > LeaseTiming.CloneWatchTime(ioTimeout);
    }

    async Task<Presence> PresenceOfAsync(HostView view)
    {
        if (view.State == HostState.Free)
        {
            return Presence.Left;
        }
        if (view.State == HostState.Unreadable || !SeemsSilent(view))
        {
            return Presence.Renewing;
        }
        // The table is read only at each renewal, so it can miss a renewal of the other host.
        if (!checks.TryGetValue(view.Id, out var check) || check.Since != view.Since)
        {
            checks[view.Id] = check = (view.Since, await host.Membership.IsUnchangedAsync(view));
        }
        return check.IsSilent ? Presence.Silent : Presence.Renewing;
    }

    /// <summary>H21: the first read after an outage also shows what the host wrote before it, so that read does not count.</summary>
    bool IsSeen(HostView view) => host.Membership.Keeper!.Hosts.HasChanged(view.Id)
        && SteadyFor - (Now - view.Since) > host.Membership.Timing.RenewalInterval;
}
