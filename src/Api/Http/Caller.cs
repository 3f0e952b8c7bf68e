namespace OvirtSpm.Api.Http;

/// <param name="Who">A display name: "root", "user 1000", "host id 3".</param>
/// <param name="HasToken">The caller authenticated with a token, so no node can be expected to recognize it as a local user.</param>
/// <param name="From">The client's address if the request was forwarded; null for a direct request.</param>
sealed record Caller(Role Role, string Who, bool HasToken = false, string? From = null)
{
    /// <summary>The caller on a node that does not authenticate its clients.</summary>
    public static readonly Caller Anonymous = new(Role.Admin, "anybody");

    public bool IsAnonymous => ReferenceEquals(this, Anonymous);

    /// <summary>A host of the pool, or a local admin: that is how a host without a published key appears.</summary>
    public bool MayBeHost => Role >= Role.Member && !HasToken;

    /// <summary>The name of a mover's grant; null for any other role.</summary>
    /// <remarks>The name is quoted in <see cref="Who"/>, which is all that a forwarding host passes on.</remarks>
    public string? Mover => Role == Role.Mover ? GrantName : null;

    string GrantName => Who.LastIndexOf('\'') is > 0 and var end ? Who[1..end] : Who;

    /// <summary>Encodes the caller and its address for a forwarded request.</summary>
    public string ToHeader(string? from) => $"{Role} {Uri.EscapeDataString(Who)} {(HasToken ? "token" : "user")} {from}".TrimEnd();

    /// <returns>Null if the header is malformed or has an unknown role.</returns>
    public static Caller? Of(string header) =>
        header.Split(' ') is [var role, { Length: > 0 } who, var kind, .. var from] && Enum.TryParse<Role>(role, out var known) && Enum.IsDefined(known)
            ? new Caller(known, Uri.UnescapeDataString(who), kind == "token", from.FirstOrDefault()) : null;
}
