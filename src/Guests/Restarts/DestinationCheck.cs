namespace OvirtSpm.Guests.Restarts;

/// <summary>H31: the one check of where a running guest could migrate: for a named host, for the choice of one, and for health.</summary>
static class DestinationCheck
{
    static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);

    /// <returns>Null if the host does not answer, or its node is too old to be asked.</returns>
    public static async Task<FitReply?> TryAskAsync(LiveHost host, HostReply other, FitRequest request)
    {
        if (!other.MayAnswer() || MigrationHosts.IsOld(other))
        {
            return null;
        }
        try
        {
            return await host.PeerAt(other.Url!).FitAsync(request).WaitAsync(AnswerLimit, host.Clock);
        }
        catch (Exception silent) when (Defects.IsExpected(silent))
        {
            DiagnosticLog.Migration.Debug($"'{other.Name}' has not said which guests it could receive: {silent.Message}");
            return null;
        }
    }

    /// <summary>Free memory is not judged here, because an admin may overcommit the host that they name.</summary>
    /// <returns>Null if the host could receive the guest.</returns>
    public static (string Why, string Remedy)? ObstacleOf(GuestDemand guest, HostReply host, FitReply? fit)
    {
        if (guest.Hosts is { } allowed && !allowed.Contains(host.Name))
        {
            var advice = Advice.AllowHost(guest.Name, allowed, host.Name);
            return ("it is not among the guest's hosts", char.ToUpperInvariant(advice[0]) + advice[1..]);
        }
        if (fit is null)
        {
            return host.MayAnswer() && MigrationHosts.IsOld(host)
                ? ($"its node runs {Coordination.Hosts.Builds.NameOf(host.Build)}", MigrationHosts.UpgradeAdvice(host))
                : ("it does not answer", $"Start the node of '{host.Name}'");
        }
        if (fit.IsInMaintenance)
        {
            return ("it is in maintenance mode", $"End that with 'spm host maintenance {Shell.Word(host.Name)} off'");
        }
        if (!fit.Load.HasLibvirt)
        {
            return ("its libvirt is not running", "Run 'systemctl start libvirtd' there");
        }
        if (fit.LacksDisk)
        {
            return ("a disk of the guest is in none of its domains", "Attach that domain there with 'spm domain attach'");
        }
        return guest.LackIn(fit) is { } need ? (need.Lack, guest.RemedyFor(need)) : null;
    }

    /// <returns>The hosts, best first, or why there is none, with the remedy.</returns>
    public static (List<HostReply> Targets, string? Why) Place(GuestDemand guest, IReadOnlyList<(HostReply Host, FitReply? Fit)> answers)
    {
        List<HostStanding> standings = [];
        List<string> remedies = [];
        foreach (var (host, fit) in answers)
        {
            var obstacle = ObstacleOf(guest, host, fit);
            var room = new RestartRoomReply(fit?.Load.FreeBytes ?? 0, obstacle?.Why) { FreeHugeBytes = fit?.Load.FreeHugeBytes };
            standings.Add(new(host.HostId, host.Name, host.Url!, Presence.Renewing) { Room = room });
            // A host that lacks only memory has the remedy that is easiest to follow.
            remedies.Insert(obstacle is null ? 0 : remedies.Count, obstacle?.Remedy ?? "Free some there, or name a host with --to");
        }
        var wanted = new WantedGuest(guest.Running.Uuid, guest.Name, Guid.Empty, Host: "") { Memory = GuestMemory.Of(guest.Running) };
        var (targets, why) = new Placement(standings, "it").Place(wanted);
        if (why is not null)
        {
            return ([], string.Join(". ", remedies.Distinct().Take(2).Prepend(why)));
        }
        return (targets.ConvertAll(target => answers.First(answer => answer.Host.HostId == target.Id).Host), null);
    }
}
