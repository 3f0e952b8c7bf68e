namespace OvirtSpm.Contracts;

/// <summary>A node's address as users get it. With <c>http://</c>, curl would send a token unencrypted.</summary>
/// <remarks>Host records and the requests between nodes keep <c>http://</c>, because nodes learn from the storage who uses TLS.</remarks>
public static class ShownAddress
{
    const string Plain = "http://", Secure = "https://";

    /// <summary>A loopback address stays as it is, because a connection within the machine needs no TLS.</summary>
    public static string Of(string url, bool requiresTls) =>
        requiresTls && Uri.TryCreate(url, UriKind.Absolute, out var address) && !address.IsLoopback ? WithTls(url) : url;

    public static string WithTls(string url) =>
        url.StartsWith(Plain, StringComparison.OrdinalIgnoreCase) ? Secure + url[Plain.Length..] : url;

    /// <summary>The inverse of <see cref="WithTls"/>.</summary>
    public static string WithoutTls(string url) =>
        url.StartsWith(Secure, StringComparison.OrdinalIgnoreCase) ? Plain + url[Secure.Length..] : url;
}
