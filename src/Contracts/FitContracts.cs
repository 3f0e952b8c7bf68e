namespace OvirtSpm.Contracts;

/// <summary>H31: the host of running guests asks another one whether it could receive them.</summary>
/// <param name="Needs">What the guests need, each as <c>KIND:NAME</c>.</param>
public sealed record FitRequest(IReadOnlyList<string> Needs)
{
    /// <summary>The XML of a domain that has only the guest's disks of the pool.</summary>
    public string? Disks { get; init; }

    /// <summary>The guests that are on their way to the host, whose memory is not free.</summary>
    public IReadOnlyList<RunningGuestReply>? Expected { get; init; }

    /// <summary>Allows an answer of libvirt from the last minutes.</summary>
    public bool IsRoutine { get; init; }
}

/// <param name="Missing">The needs that the host lacks.</param>
/// <param name="LacksDisk">A disk is in none of the host's domains.</param>
public sealed record FitReply(HostLoadReply Load, bool IsInMaintenance, IReadOnlyList<string> Missing, bool LacksDisk = false);

/// <summary>A guest that libvirt runs.</summary>
public sealed record RunningGuestReply(Guid Uuid, string Name, long MemoryBytes, bool HugePages = false);

/// <summary>The guests of a host's libvirt, with or without a record or disks in the pool.</summary>
/// <param name="Running">Includes those that are paused.</param>
/// <param name="Saved">The names of the guests that have a managed save.</param>
public sealed record RunningGuestsReply(IReadOnlyList<RunningGuestReply> Running, IReadOnlyList<string> Saved);
