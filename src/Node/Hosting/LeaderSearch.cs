using OvirtSpm.Leases.Resource;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Node.Hosting;

/// <summary>Locates a remote SPM from the last poll of the lease and the host records.</summary>
/// <param name="address">This node's address; null if it has none.</param>
sealed class LeaderSearch(Membership membership, TimeProvider clock, NodeAddress? address)
{
    /// <summary>The original pool's hosts do not know the key of a node on a clone, and close its connections.</summary>
    const string CloneAdvice = "If this storage is a snapshot, stop this node and use 'spm volume export --read-only'.";

    HostIdentity Self => membership.Identity;

    public LeaderRoute Route(SpmRole? role, CloneGuard? clones = null)
    {
        if (role is null)
        {
            return new LeaderRoute.None(
                $"this node is acquiring its host id ({Self.HostId}) and does not know the SPM until then. "
                + $"That takes {membership.Timing.JoinFree.TotalSeconds:0} s, or longer if the id was not released. Try again then.",
                Soon: true);
        }
        var replaced = role.NextLeader;
        if (role.Leader is not { IsReadable: true, IsFree: false } seen)
        {
            return new LeaderRoute.None(
                role.WhyNotElected is { } why
                    ? $"there is currently no SPM, and this host is not a candidate: {why}."
                    : $"there is currently no SPM; {Election(role, "one")}",
                Soon: true);
        }
        if (seen.OwnerId == Self.HostId)
        {
            return new LeaderRoute.None("this node is in the middle of a takeover or handover. Try again in a moment.", Soon: true);
        }
        var record = membership.RecordOf(seen.OwnerId, seen.Generation);
        if (membership.Keeper?.Hosts.Find(seen.OwnerId) is { State: HostState.Dead or HostState.Free })
        {
            return new LeaderRoute.None(
                $"the SPM was {KnownHost.Label(seen.OwnerId, record?.Name)}, which is gone; {Election(role, "another")}");
        }
        var silence = SilenceOf(role, seen);
        return record switch
        {
            null => new LeaderRoute.None($"the SPM is host id {seen.OwnerId}, which has no record on the LUN: its address is unknown."),
            { Url: "" } => new LeaderRoute.None($"the SPM is '{record.Name}', an offline command; try again when it has completed."),
            _ when address?.IsAnsweredHere(record.Url) != true => clones?.Objection(record) is { } objection
                ? new LeaderRoute.None(
                    objection.TransportError is { } why ? $"{silence.Describe(why)} {CloneAdvice}" : objection.Message,
                    Soon: true)
                : new LeaderRoute.There(seen.OwnerId, record.Name, record.Url, silence) { Replaced = replaced },
            // A node that restarts under another host id has the same address as its previous process.
            _ when IsThisMachine(record) => new LeaderRoute.None(
                $"the SPM was {KnownHost.Label(record.Host, record.Name)}, at the address that this node has now. "
                + $"{silence.Outlook()}"),
            _ => new LeaderRoute.None(OutOfReach(record)),
        };
    }

    /// <summary>Details for the error message if the SPM does not respond; null if this host is the SPM, or there is none.</summary>
    public SpmSilence? SilenceOf(SpmRole? role) =>
        role?.Leader is { IsReadable: true, IsFree: false } seen && seen.OwnerId != Self.HostId ? SilenceOf(role, seen) : null;

    /// <summary>Explains why the SPM's advertised address cannot work from this host; null if it may work.</summary>
    public string? Problem(LeaderView? seen) =>
        seen is { IsReadable: true, IsFree: false } && seen.OwnerId != Self.HostId
        && membership.RecordOf(seen.OwnerId, seen.Generation) is { Url.Length: > 0 } record
        && (LeadsBackHere(record) || IsOutOfReach(record))
        ? $"this host cannot get space for its guests: {OutOfReach(record)}" : null;

    static string Election(SpmRole role, string which) => role.WhyNoSuccessor is { } why
        ? $"no host can take over, because {why}."
        : $"{which} is being elected. Try again in a few seconds.";

    bool LeadsBackHere(HostRecord spm) => address?.IsAnsweredHere(spm.Url) == true && !IsThisMachine(spm);

    static string OutOfReach(HostRecord spm) =>
        $"the SPM, {KnownHost.Label(spm.Host, spm.Name)}, advertises the address {spm.Url}, which leads back to whichever host uses it. "
        + $"{NodeAddress.Advice("the SPM's node", spm.Url)}";

    SpmSilence SilenceOf(SpmRole role, LeaderView seen)
    {
        var record = membership.RecordOf(seen.OwnerId, seen.Generation);
        var silent = clock.GetElapsedTime(0) - membership.Keeper?.Hosts.Find(seen.OwnerId)?.Since;
        var url = Self.Show(record?.Url ?? "");
        return new(record?.Name, url, silent, membership.Timing.FailoverBound, record is not null && IsOutOfReach(record))
        {
            MayBeDeposed = role.MayDepose && role.WhyNoSuccessor is null,
            WhyNoSuccessor = role.WhyNoSuccessor,
        };
    }

    bool IsOutOfReach(HostRecord record) => record.BootId != Self.BootId && NodeAddress.IsForOwnHostOnly(record.Url);

    bool IsThisMachine(HostRecord record) => (record.MachineId, record.BootId) == (Self.MachineId, Self.BootId);
}
