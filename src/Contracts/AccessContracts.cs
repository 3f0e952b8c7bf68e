namespace OvirtSpm.Contracts;

/// <summary>Lists the grants, each of which gives one token remote access to the pool.</summary>
public sealed record ListGrantsRequest : IVolumeGroupRequest<AccessReply>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>Gets the pool's CA certificate, with which remote clients verify its hosts.</summary>
public sealed record AuthorityRequest : IVolumeGroupRequest<AuthorityReply>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>Grants remote access to the holder of a secret.</summary>
/// <param name="Name">A display name, unique among the grants.</param>
/// <param name="Role">
/// <c>metrics</c>, <c>viewer</c>, <c>operator</c>, <c>admin</c>, or <c>mover</c> for another pool that volumes are moved to.
/// </param>
/// <param name="SecretHash">
/// SHA-256 of 32 random bytes that only the caller knows. Repeating the request with the same hash returns the same grant.
/// </param>
/// <param name="Ends">The expiry time, by the clock of the node that validates the token; null for no expiry.</param>
/// <param name="By">The user who requests the grant. The node fills this in.</param>
public sealed record AddGrantRequest(string Name, string Role, string SecretHash, DateTimeOffset? Ends = null, string? By = null)
    : IVolumeGroupRequest<GrantReply>
{
    /// <summary>For a mover: the only volume that it may fetch. By default, that is the first one that it asks for.</summary>
    public string? Volume { get; init; }
}

/// <summary>
/// Revokes a grant, and the grants that its holder gave to movers. Every host that can read the storage rejects them within seconds.
/// </summary>
/// <param name="Role">Revoke the grant only if it has this role; null for any role.</param>
public sealed record RemoveGrantRequest(string Name, string? Role = null) : IVolumeGroupRequest<GrantReply>;

/// <param name="Pin">
/// The hash of the CA's public key. Every token contains it, so that clients can authenticate the pool. Null until the pool has a CA.
/// </param>
public sealed record AccessReply(string? Pin, IReadOnlyList<GrantReply> Grants);

/// <param name="Number">The grant's number, which follows the pin in its token.</param>
/// <param name="Pin">The hash of the CA's public key, as it appears in the token.</param>
public sealed record GrantReply(int Number, string Name, string Role, DateTimeOffset Made, DateTimeOffset? Ends, string? By, string? Pin);

/// <param name="Certificate">The CA certificate in PEM format.</param>
public sealed record AuthorityReply(string Certificate, string Pin);
