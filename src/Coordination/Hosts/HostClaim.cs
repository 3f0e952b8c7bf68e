namespace OvirtSpm.Coordination.Hosts;

/// <summary>What a starting node, or <c>spm join</c>, knows about its own machine.</summary>
/// <param name="Self">Its host id is the configured one, or 0.</param>
sealed record HostClaim(HostIdentity Self)
{
    /// <summary>The folder in the state directory where an operator names the boots that were this machine's.</summary>
    public const string OwnBootsFolder = "own-boots";

    /// <summary>The host id that the state directory names. A clone has a copy of it.</summary>
    public int? SavedId { get; init; }

    /// <summary>An earlier start found its host id renewed by another machine with the same machine id.</summary>
    public bool HasSeenTwin { get; init; }

    /// <summary>The boots in <see cref="OwnBootsFolder"/>.</summary>
    public IReadOnlyCollection<Guid> OwnBoots { get; init; } = [];

    /// <summary>The kernel chooses the API's port, so the port does not identify the node.</summary>
    public bool HasRandomPort { get; init; }

    /// <summary>Whether the advertised address leads here. A clone that listens on a wildcard may advertise its original's.</summary>
    public Func<bool> OwnsAddress { get; init; } = () => true;

    /// <summary>What <see cref="OwnsAddress"/> was when this state directory last joined; false behind NAT, and null if unknown.</summary>
    public bool? OwnedAddress { get; init; }

    /// <summary>Whether the settings or the state directory name this host id.</summary>
    public bool Names(int hostId) => hostId == Self.HostId || hostId == SavedId;

    public bool HasAddressOf(HostRecord record) => Compare(record, UriComponents.HostAndPort);

    public bool HasIpAddressOf(HostRecord record) => Compare(record, UriComponents.Host);

    /// <summary>Whether the host id was last held with a state directory of the same path, which is part of the lease name.</summary>
    public bool HasStatePathOf(HostTrace trace) =>
        trace.Record is { } record && (Self with { Name = record.Name, MachineId = record.MachineId }).LeaseName == trace.LeaseName;

    bool Compare(HostRecord record, UriComponents parts) =>
        Uri.TryCreate(Self.Url, UriKind.Absolute, out var own) && Uri.TryCreate(record.Url, UriKind.Absolute, out var recorded)
        && Uri.Compare(own, recorded, parts, UriFormat.Unescaped, StringComparison.OrdinalIgnoreCase) == 0;
}
