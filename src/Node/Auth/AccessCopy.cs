namespace OvirtSpm.Node.Auth;

/// <summary>What a host's gateway needs to authenticate users while the home domain's node is down.</summary>
/// <param name="Certificate">The CA certificate, in DER format.</param>
/// <param name="Key">The CA's private key, PEM.</param>
sealed record AccessCopy(byte[] Certificate, string Key, IReadOnlyList<GrantRecord> Grants)
{
    public const string Route = "/v1/gateway/access";
}
