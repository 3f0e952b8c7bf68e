namespace OvirtSpm.Contracts;

/// <summary>Moves a running guest to another host. For a guest that is not registered, send it to the guest's host.</summary>
/// <param name="To">A name or host id; null for the host with the most free memory.</param>
/// <param name="Force">Migrates a guest that passes its host's CPU through, although the destination has another one.</param>
/// <param name="TimeoutSeconds">Gives up after this time. By default, only a migration that has stopped converging gives up.</param>
/// <param name="Transport"><c>tcp</c> sends the memory over libvirt's own connection, which is not encrypted.</param>
public sealed record MigrateGuestRequest(string? To = null, bool Force = false, double? TimeoutSeconds = null, string? Transport = null)
    : GuestRequest
{
    /// <summary>The guest can still be brought back to the host from which it was evacuated.</summary>
    public bool? KeepsHome { get; init; }
}

/// <summary>G12: asks a destination for the tunnel of one migration.</summary>
/// <param name="Id">Differs for each attempt.</param>
/// <param name="Runs">False for a guest that its user has paused.</param>
/// <param name="Autostart">The guest has libvirt's autostart flag, which a migration does not carry.</param>
public sealed record TunnelRequest(Guid Id, Guid Guest, string Name, bool Runs, bool Autostart);

/// <param name="HasMigrationHost">libvirt on the destination is set up with an address for migrations.</param>
public sealed record TunnelReply(bool HasMigrationHost);

/// <summary>G13: what the destination knows about a migration whose tunnel has closed.</summary>
/// <param name="HasCopy">It has a QEMU of the guest.</param>
public sealed record TunnelOutcome(bool HasCopy);
