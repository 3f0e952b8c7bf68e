namespace OvirtSpm.Contracts;

/// <summary>The SPM asks a host to start a guest that should run, in place of a run that has failed or ended.</summary>
/// <param name="Run">The id of that run. H19: nothing is started unless it is still the guest's last run.</param>
/// <param name="Host">The host of that run.</param>
public sealed record RestartRequest(Guid Run, string Host)
{
    /// <summary>H29: only asks the guest's last host whether the guest runs there, or was stopped or saved.</summary>
    public bool OnlyChecks { get; init; }

    /// <summary>H29: the failure is not proven yet, so the guest is only admitted, and its holders are reported or fenced.</summary>
    public bool OnlyFindsHolders { get; init; }

    /// <summary>H20: the host that may be fenced if the guest is admitted and that host has its disks.</summary>
    public FenceOrder? Fence { get; init; }
}

/// <param name="OnlyIfOff">H22: a host that has power is left alone.</param>
public sealed record FenceOrder(string Host, bool OnlyIfOff)
{
    /// <summary>R65: the host is only asked to withdraw, and may end only these guests.</summary>
    public IReadOnlyList<Guid>? Withdraw { get; init; }
}

public enum RestartOutcome
{
    Started,

    /// <summary>The guest runs, was stopped, or is not marked any more.</summary>
    Needless,

    /// <summary>This host does not take the guest, but another one may.</summary>
    Declined,

    /// <summary>No host can start the guest yet. This is not an attempt.</summary>
    Waits,

    /// <summary>The start has failed on this host. This is not an attempt either.</summary>
    Failed,
}

/// <param name="Why">Why the guest was not started.</param>
public sealed record RestartReply(RestartOutcome Outcome, string Why = "")
{
    /// <summary>The host that is starting the guest, if that is why it waits.</summary>
    public string? StartsOn { get; init; }

    /// <summary>The other hosts that have the guest's disks.</summary>
    public IReadOnlyList<DiskHolder> Holders { get; set; } = [];
}

/// <param name="Domain">The UUID of the domain in which that host has a disk.</param>
public sealed record DiskHolder(string Host, Guid Domain)
{
    /// <summary>Why the disk is not released; null if no fence was requested.</summary>
    public string? Why { get; init; }
}

/// <summary>Whether a host receives restarted guests.</summary>
/// <param name="FreeBytes">The memory that further guests may have. It is negative on a host that is overcommitted.</param>
/// <param name="Objection">Why the host receives no guest; null if it does.</param>
public sealed record RestartRoomReply(long FreeBytes, string? Objection = null)
{
    /// <summary>Whether the host could fence the SPM's host as its successor.</summary>
    public bool? CanFenceSpm { get; init; }

    /// <summary>Why it could not.</summary>
    public string? FenceProblem { get; init; }

    public bool? IsInMaintenance { get; init; }

    /// <summary>Like <see cref="FreeBytes"/>, for guests with huge pages.</summary>
    public long? FreeHugeBytes { get; init; }

    /// <summary>Why the host could not start a marked guest, by the guest's UUID.</summary>
    public IReadOnlyDictionary<Guid, string>? Unfit { get; init; }
}
