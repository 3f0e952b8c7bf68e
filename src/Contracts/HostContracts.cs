namespace OvirtSpm.Contracts;

/// <summary>
/// Notifies a host of a handover. It is only a hint: the lease alone determines the SPM, and a host that misses the notice finds out at its
/// next poll.
/// </summary>
/// <param name="From">The sender's host id.</param>
/// <param name="Epoch">The lease version that is about to end, or has just begun.</param>
/// <param name="Successor">The host id that should take the lease, or has taken it.</param>
/// <param name="Why">Why the SPM steps down, for the event log.</param>
public sealed record HandOverNotice(HandOverStage Stage, int From, ulong Epoch, int Successor, string? Why = null);

public enum HandOverStage
{
    /// <summary>The SPM is about to release the lease. The successor prepares, and replies whether it is ready.</summary>
    Prepare,

    /// <summary>The lease is free.</summary>
    Released,

    /// <summary>The successor is serving requests.</summary>
    Taken,
}

/// <param name="Why">Why this host is not ready; null when it is.</param>
public sealed record HandOverNoticeReply(bool Ready, string? Why);

/// <param name="Reached">The SPM's API port has accepted a connection from this host.</param>
public sealed record SpmReachReply(bool Reached);

/// <summary>Requests that the SPM hand its role over to another host.</summary>
/// <param name="To">The host id or name of the successor; null lets the SPM choose.</param>
/// <param name="Why">The reason, for the log.</param>
public sealed record HandOverRequest(string? To, string? Why);

/// <param name="Milliseconds">
/// The time from when the old SPM stopped accepting requests until it saw that the successor holds the lease.
/// </param>
public sealed record HandOverReply(string From, int FromHostId, string To, int ToHostId, double Milliseconds);

/// <summary>Sets a host's SPM preference and maintenance state. A null field leaves that setting unchanged.</summary>
public sealed record HostWishesRequest(int? Preference, bool? Maintenance);

/// <param name="Note">A human-readable description of the current effect of the settings.</param>
/// <param name="Changed">False if the host already had these settings.</param>
public sealed record HostWishesReply(int HostId, string Name, int Preference, bool Maintenance, string Note, bool Changed = true);

/// <summary>The host whose key was replaced.</summary>
public sealed record RekeyReply(int HostId, string Name);

/// <param name="Name">The dead host's name, which the operator enters as confirmation.</param>
public sealed record ConfirmDeadRequest(string Name);

/// <param name="Cleared">The slots that were cleared from the host's activation map.</param>
/// <param name="Repaired">How many damaged parts of the activation map were rewritten.</param>
public sealed record ConfirmDeadReply(int HostId, string Name, IReadOnlyList<int> Cleared, int Repaired);

/// <summary>Have a host without storage withdraw, or power it off, and release the volumes that were active on it.</summary>
/// <param name="Force">Fence the host even if it still shows signs of life on the storage or the network.</param>
public sealed record FenceHostRequest(bool Force = false) : IVolumeGroupRequest<FenceHostReply>
{
    /// <summary>The name or host id of the host to fence.</summary>
    public string Host { get; set; } = "";

    /// <summary>Fence the host only if its fence agent reports that it is already off.</summary>
    public bool OnlyIfOff { get; init; }

    /// <summary>Only ask the host to withdraw, and never power it off. Without force, it may end only these guests.</summary>
    public IReadOnlyList<Guid>? Withdraw { get; init; }
}

/// <param name="Volumes">The number of volumes released; 0 if the host was already fenced.</param>
/// <param name="Problem">Why the host was not powered on again.</param>
public sealed record FenceHostReply(int HostId, string Name, int Volumes, string? Problem = null)
{
    /// <summary>True if the host has withdrawn from the domain, and has kept its power; otherwise null.</summary>
    public bool? Withdrawn { get; init; }
}

/// <summary>The SPM asks a host that has lost its storage to end its use of the domain until its next boot.</summary>
/// <param name="Boot">The boot whose volumes the SPM will release.</param>
/// <param name="Guests">The host refuses if anything but these guests uses the domain there. Null if an operator has asked.</param>
public sealed record WithdrawRequest(Guid Boot, IReadOnlyList<Guid>? Guests = null);

/// <param name="Withdrawn">No write of that boot can be issued or is in flight any more.</param>
/// <param name="Why">Why the host has not withdrawn.</param>
public sealed record WithdrawReply(bool Withdrawn, string? Why = null)
{
    /// <summary>The reason of a refusal that rests on <see cref="HasStorage"/>.</summary>
    internal const string StorageWorks = "STORAGE_WORKS";

    /// <summary>The host has just read the domain's storage.</summary>
    public bool HasStorage { get; init; }

    /// <summary>The runs that had ended on the host without a failure, which it could not record.</summary>
    public IReadOnlyList<UnsavedStop> Stops { get; set; } = [];
}

/// <param name="Down">Why a guest that should run is down; null if it was stopped on purpose.</param>
/// <param name="Memory">Where the host has the guest's saved memory; null if it has none.</param>
public sealed record UnsavedStop(Guid Guest, Guid Run, string? Down = null, string? Memory = null);

/// <summary>Remove a host that is stopped or dead from the pool, so that its name and host id can be used again.</summary>
/// <param name="Host">The name or host id of the host to remove.</param>
public sealed record ForgetHostRequest(string Host) : IPoolRequest<ForgetHostReply>;

/// <param name="Name">Null if the host id had no record, e.g. because it was already forgotten.</param>
public sealed record ForgetHostReply(int HostId, string? Name);
