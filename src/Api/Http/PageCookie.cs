using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>Stores a user's token in an HttpOnly cookie, which scripts cannot read.</summary>
static class PageCookie
{
    /// <summary>
    /// With the <c>__Host-</c> prefix, browsers accept the cookie only from this host, and only over a secure connection.
    /// </summary>
    const string Name = "__Host-spm";

    /// <summary>The cookie is long-lived, because an operator who is paged at night may not have a token at hand.</summary>
    static readonly TimeSpan Lifetime = TimeSpan.FromDays(90);

    public static string? TokenOf(HttpRequest request) => request.Cookies[Name];

    public static void Keep(HttpContext context, string token) => context.Response.Cookies.Append(Name, token, Options(Lifetime));

    public static void Forget(HttpContext context)
    {
        if (context.Request.Cookies.ContainsKey(Name))
        {
            context.Response.Cookies.Delete(Name, Options(null));
        }
    }

    static CookieOptions Options(TimeSpan? lifetime) =>
        new() { HttpOnly = true, Secure = true, SameSite = SameSiteMode.Strict, Path = "/", MaxAge = lifetime };
}
