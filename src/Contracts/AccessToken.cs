using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Contracts;

/// <summary>The bearer token of a remote client: <c>spm1.PIN.NUMBER.SECRET</c>.</summary>
/// <param name="Pin">The hash of the pool CA's public key. The client verifies the server against it before sending the secret.</param>
/// <param name="Number">The number of the grant.</param>
/// <param name="Secret">32 random bytes.</param>
public sealed record AccessToken(string Pin, int Number, byte[] Secret)
{
    public const string Kind = "spm1";

    const int SecretBytes = 32;

    public static byte[] NewSecret() => RandomNumberGenerator.GetBytes(SecretBytes);

    public static string HashOf(byte[] secret) => Convert.ToHexString(SHA256.HashData(secret));

    /// <summary>The SHA-256 of the CA's public key, which has the same length as a secret.</summary>
    public static string PinOf(X509Certificate2 authority) => Base64Url.EncodeToString(SHA256.HashData(authority.PublicKey.ExportSubjectPublicKeyInfo()));

    /// <returns>Null if the text is not a well-formed token.</returns>
    public static AccessToken? Parse(string text) =>
        text.Split('.') is [Kind, var pin, var number, var secret] && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var known)
        && Decode(pin) is not null && Decode(secret) is { } bytes ? new AccessToken(pin, known, bytes) : null;

    /// <summary>Returns the complete token, including the secret.</summary>
    public string Reveal() => string.Create(CultureInfo.InvariantCulture, $"{Kind}.{Pin}.{Number}.{Base64Url.EncodeToString(Secret)}");

    /// <summary>Omits the secret, so the result is safe to log.</summary>
    public override string ToString() => $"{Kind}.{Pin}.{Number}.…";

    static byte[]? Decode(string text)
    {
        var bytes = new byte[SecretBytes];
        return text.All(char.IsAscii) && Base64Url.IsValid(text) && Base64Url.TryDecodeFromChars(text, bytes, out var written) && written == SecretBytes ? bytes : null;
    }
}
