using System.Text.Json.Serialization;

namespace OvirtSpm.Guests.Host;

enum AttachmentState
{
    Writer,
    Reader,

    /// <summary>G4, on the destination: writes wait until the source has yielded.</summary>
    Incoming,

    /// <summary>G4, on the source: I/O is held until the guest exits or this host becomes the writer again.</summary>
    Yielded,

    /// <summary>The migration left the disk on the other host. Every request of this host's guest fails.</summary>
    Lost,
}

/// <summary>One use of one disk on this host. It is recorded before the disk is activated, and removed after it is deactivated.</summary>
/// <param name="Disk">The disk's identity, usually its image UUID; see <see cref="DiskMap.AddressOf"/>.</param>
/// <param name="Volume">The disk's top volume when it was last checked.</param>
/// <param name="Guest">Where the guest is watched: a QMP socket or a <see cref="LibvirtAddress"/>; empty for none.</param>
sealed record Attachment(Guid Disk, Guid Volume, string Guest, AttachmentState State)
{
    /// <summary>Changes with every start of the guest, so that a late cleanup does not affect the next run's attachment.</summary>
    public Guid Start { get; init; } = Guid.NewGuid();

    public string? GuestName { get; init; }

    /// <summary>Name of the disk's link.</summary>
    public string? Link { get; init; }

    /// <summary>What the guest has opened through the link; null from earlier releases.</summary>
    public string? LinkTarget { get; init; }

    /// <summary>The disk was activated manually before it was attached, so it stays active after it is detached.</summary>
    public bool WasActive { get; init; }

    /// <summary>Id of the host at the other end of a migration.</summary>
    public int? Peer { get; init; }

    /// <summary>The guest's QEMU is known to take part in the migration with <see cref="Peer"/>.</summary>
    public bool IsMigrating { get; init; }

    /// <summary>G4: another host may have written the disk since the guest last ran here.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WasYielded { get; init; }

    /// <summary>The guest has exited, so the disk is detached as soon as possible.</summary>
    public bool HasEnded { get; init; }

    /// <summary>The guest wrote to an external snapshot. The disk stays attached, because the pool's copy is outdated.</summary>
    public bool IsCovered { get; init; }

    /// <summary>Null if it lasts until it is detached.</summary>
    public AttachmentExpiry? Expiry { get; init; }

    [JsonIgnore]
    public bool IsLibvirt => LibvirtAddress.DomainOf(Guest) is not null;

    /// <summary>Each libvirt domain has attachments of its own. All callers of the API share one per disk.</summary>
    [JsonIgnore]
    public (Guid Disk, string Owner) Key => (Disk, IsLibvirt ? Guest : "");

    [JsonIgnore]
    public bool IsLeaving => Peer is not null && State is AttachmentState.Writer or AttachmentState.Yielded;

    [JsonIgnore]
    public string User => GuestName is null ? "a program" : $"guest '{GuestName}'";
}
