using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Coordination.Grants;

/// <summary>Converts the stored grants and the CA certificate to API replies.</summary>
static class GrantList
{
    /// <returns>All grants that have not been revoked, including expired ones.</returns>
    public static async Task<AccessReply> ReadAsync(IControlArea controlArea)
    {
        var store = new AccessStore(controlArea);
        var pin = PinOf((await store.ReadAuthorityAsync()).Newest);
        return new AccessReply(pin, [.. (await store.ReadGrantsAsync()).Select(grant => grant.Copies.Newest).OfType<GrantRecord>().Where(grant => grant.Role is not null).Select(grant => Describe(grant, pin))]);
    }

    public static async Task<AuthorityReply> ReadAuthorityAsync(IControlArea controlArea) =>
        (await new AccessStore(controlArea).ReadAuthorityAsync()).Newest is { } record
        ? Describe(record) : throw Refusal.NotFound("the pool has no certificate authority yet: no node of this version has been SPM.");

    public static AuthorityReply Describe(AuthorityRecord record)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(record.Certificate);
        return new AuthorityReply(certificate.ExportCertificatePem() + "\n", AccessToken.PinOf(certificate));
    }

    public static string? PinOf(AuthorityRecord? record) => record is null ? null : Describe(record).Pin;

    public static GrantReply Describe(GrantRecord grant, string? pin) =>
        new(grant.Number, grant.Name, WordOf(grant.Role), grant.Made, grant.Ends, grant.By.Length > 0 ? grant.By : null, pin);

    public static string WordOf(GrantRole? role) => $"{role}".ToLowerInvariant();

    /// <remarks>The parser would also accept a number, or combine a list of names into another role.</remarks>
    public static GrantRole RoleOf(string word) => word.Trim().All(char.IsAsciiLetter)
        && Enum.TryParse<GrantRole>(word, ignoreCase: true, out var role)
        ? role : throw Refusal.Invalid(
            $"'{word}' is not a role. Valid roles: {string.Join(", ", Enum.GetValues<GrantRole>().Select(one => WordOf(one)))}.");
}
