using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Guests.Restarts;

enum Presence
{
    Renewing,

    /// <summary>Its host id is held, and has not changed for 3 T + 0.5 s.</summary>
    Silent,

    /// <summary>Its node has released the host id. Its guests may still run.</summary>
    Left,
}

/// <summary>A member of the pool, as the SPM sees it.</summary>
sealed record HostStanding(int Id, string Name, string Url, Presence Presence)
{
    /// <summary>H21: this node has seen the host renew since its own storage last returned.</summary>
    public bool IsSeen { get; init; }

    /// <summary>H20: the silent host answers on the network, or renews in another domain.</summary>
    public bool ShowsLife { get; init; }

    public bool IsInMaintenance { get; init; }

    /// <summary>The SPM could fence it, or the domain needs no fence. For the SPM's own host, the successors count.</summary>
    public bool CanBeCutOff { get; init; }

    /// <summary>Null if the host has not answered.</summary>
    public RestartRoomReply? Room { get; init; }

    public bool Receives => Presence == Presence.Renewing && Room is { Objection: null };
}

/// <summary>A registered guest whose record says that it runs.</summary>
sealed record OpenRun(Guid Guest, string Name, Guid Id, string Host)
{
    public bool IsMarked { get; init; }

    public long MemoryBytes { get; init; }

    /// <summary>The hosts that have the run's disks for writing. Null if all of its disks are in other domains.</summary>
    public IReadOnlyList<string>? Writers { get; init; }

    public IReadOnlyList<RestartAttempt> Attempts { get; init; } = [];

    public static OpenRun? Of(RegisteredGuest guest)
    {
        if (guest.Record is not { IsRunning: true, IsMoving: false, Host: { } host } record)
        {
            return null;
        }
        var isMarked = RestartMark.IsIn(record);
        return new(guest.Uuid, guest.Name, record.Run, host)
        {
            IsMarked = isMarked, MemoryBytes = isMarked ? GuestMemory.Of(guest.Definition) : 0, Attempts = record.Restarts ?? [],
        };
    }
}

/// <summary>All that the decisions about restarts depend on.</summary>
/// <param name="SteadyFor">For how long the SPM's own storage has worked.</param>
sealed record RestartSite(IReadOnlyList<HostStanding> Hosts, IReadOnlyList<OpenRun> Runs, DateTimeOffset Now, TimeSpan SteadyFor)
{
    /// <summary>A node that has changed its host id leaves its name on the former one.</summary>
    public HostStanding? Find(string name) => Hosts.Where(host => host.Name == name).MinBy(host => host.Presence);
}
