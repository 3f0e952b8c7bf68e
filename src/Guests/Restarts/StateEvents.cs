namespace OvirtSpm.Guests.Restarts;

/// <summary>Records one event for each change of an open run that a failure of its host causes. Its host records how a run ends.</summary>
sealed class StateEvents(LiveHost host)
{
    Dictionary<Guid, string> told = [];

    /// <summary>The SPM that this host has followed, until this host's first survey as its successor.</summary>
    public int? FormerSpm { get; set; }

    public void Record(RestartSite site)
    {
        // An SPM that has handed its role over has recorded the changes until then.
        var former = site.Hosts.FirstOrDefault(member => member.Id == FormerSpm && member.Presence != Presence.Silent);
        Dictionary<Guid, string> now = [];
        foreach (var guest in site.Guests.Where(guest => guest is { IsOpen: true, IsStopWanted: false }))
        {
            var (standing, before) = (GuestStanding.Of(guest, site), told.GetValueOrDefault(guest.Run, GuestStates.Running));
            now[guest.Run] = StateOf(guest, standing, site) ?? before;
            if (now[guest.Run] != before && (former is null || former.Name == guest.Host))
            {
                var what = standing.State == Standing.Running ? $"is running on '{guest.Host}'" : standing.What;
                host.Node().History.Note(PoolEvent.Of(EventKind.GuestState, $"guest '{guest.Name}' {what}") with { Guest = guest.Name });
            }
        }
        (told, FormerSpm) = (now, null);
    }

    /// <returns>Null while the disks may only show a start or a stop that the record lacks.</returns>
    static string? StateOf(WantedGuest guest, GuestStanding standing, RestartSite site)
    {
        if (standing.State == Standing.Running)
        {
            return GuestStanding.RestarterOf(guest, site) is null && guest.Writers?.Contains(guest.Host) != false
                ? GuestStates.Running : null;
        }
        var isAway = site.Find(guest.Host)?.Presence != Presence.Renewing;
        return isAway || standing.HasEvidence || guest.DownFor > TimeSpan.Zero ? standing.Shown : null;
    }
}
