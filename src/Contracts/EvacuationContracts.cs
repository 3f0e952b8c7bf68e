namespace OvirtSpm.Contracts;

/// <summary>Moves many guests of a host, in all its domains. <see cref="DiskRequest.Disk"/> is the host's name or host id.</summary>
public abstract record HostGuestsRequest : DiskRequest
{
    /// <summary>As for one migration: accepts a host with another CPU.</summary>
    public bool Force { get; init; }

    /// <summary>The time limit of each migration.</summary>
    public double? TimeoutSeconds { get; init; }

    /// <summary>As for one migration.</summary>
    public string? Transport { get; init; }

    /// <summary>Shuts down the registered guests that cannot migrate, and starts them again.</summary>
    public bool RestartOthers { get; init; }

    internal MigrateGuestRequest MigrationTo(string? host) => new(host, Force, TimeoutSeconds, Transport) { KeepsHome = true };
}

/// <summary>Puts a host into maintenance and migrates its guests, or starts the registered guests of a failed host elsewhere.</summary>
/// <param name="To">The host for all guests. By default they are spread by free memory, the largest first.</param>
public sealed record EvacuateHostRequest(string? To = null) : HostGuestsRequest;

/// <summary>Ends a host's maintenance, and returns the guests that an evacuation or a restart has taken from it.</summary>
public sealed record ReturnGuestsRequest : HostGuestsRequest;

/// <param name="Result">
/// <c>migrated</c>, <c>started</c>, <c>restarted</c>, <c>stopped</c> (until the return of its host's guests) or <c>left</c>.
/// </param>
/// <param name="Error">Why the guest was left.</param>
public sealed record EvacuatedGuest(string Guest, string Result, string? Error = null)
{
    public const string Migrated = "migrated", Started = "started", Restarted = "restarted", Stopped = "stopped", Left = "left",
        Stayed = "stayed";

    /// <summary>The host that runs the guest now; null if it was left or stopped.</summary>
    public string? Host { get; init; }
}

/// <param name="To">The host that receives all guests; null if they are spread.</param>
/// <param name="Guests">The guests whose outcome is known, in that order.</param>
public sealed record EvacuationReply(string? To, IReadOnlyList<EvacuatedGuest> Guests)
{
    /// <summary>How to return the host to service, once it is in maintenance mode.</summary>
    public string? WayBack { get; init; }
}
