using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Guests.Restarts;

enum Presence
{
    Renewing,

    /// <summary>Its host id is held, and has not changed for 3 T + 0.5 s, or it is proven off, or it hangs.</summary>
    Silent,

    /// <summary>Its node has released the host id. Its guests may still run.</summary>
    Left,
}

/// <summary>A member of the pool, as a node sees it.</summary>
sealed record HostStanding(int Id, string Name, string Url, Presence Presence)
{
    public HostRecord? Record { get; init; }

    public ulong Generation { get; init; }

    /// <summary>H21: this node has seen the host renew since its own storage last returned.</summary>
    public bool IsSeen { get; init; }

    /// <summary>H20: the host does not renew here, but it answers on the network, or renews in another domain.</summary>
    public bool ShowsLife { get; init; }

    /// <summary>R59: it is proven off, which no sign of life from before can contradict.</summary>
    public bool IsOff { get; init; }

    /// <summary>R64: it has just fallen silent on its separate networks. Another domain takes longer to notice that.</summary>
    public bool IsHung { get; init; }

    /// <summary>R65: its node answers that it has lost its host id. It does not show life, but must not be powered off.</summary>
    public bool HasLostStorage { get; init; }

    /// <summary>H29: its boot is fenced, or it is confirmed dead.</summary>
    public bool IsGone { get; init; }

    public bool IsInMaintenance { get; init; }

    /// <summary>Why the SPM could not fence it. For the SPM's own host, the successors count.</summary>
    public string? FenceProblem { get; init; }

    /// <summary>Null if the host has not answered.</summary>
    public RestartRoomReply? Room { get; init; }

    public bool Receives => Presence == Presence.Renewing && Room is { Objection: null };
}

/// <summary>All that the standing of guests, and the decisions about restarts, depend on.</summary>
/// <param name="SteadyFor">For how long this node's own storage has worked.</param>
sealed record RestartSite(IReadOnlyList<HostStanding> Hosts, IReadOnlyList<WantedGuest> Guests, DateTimeOffset Now, TimeSpan SteadyFor)
{
    /// <summary>The domain is a directory, whose server takes the locks of a silent host away.</summary>
    public bool AreFiles { get; init; }

    /// <summary>A node that has changed its host id leaves its name on the former one.</summary>
    public HostStanding? Find(string name) => Hosts.Where(host => host.Name == name).MinBy(host => host.Presence);
}
