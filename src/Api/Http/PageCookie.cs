using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>A person's token in his browser, where no script can read it.</summary>
static class PageCookie
{
    /// <summary>With this prefix browsers take it only from the node itself, and only where nobody else can read it.</summary>
    const string Name = "__Host-spm";

    /// <summary>Whoever is woken at night has no token at hand.</summary>
    static readonly TimeSpan Lasts = TimeSpan.FromDays(90);

    public static string? TokenOf(HttpRequest request) => request.Cookies[Name];

    public static void Keep(HttpContext context, string token) => context.Response.Cookies.Append(Name, token, Options(Lasts));

    public static void Forget(HttpContext context)
    {
        if (context.Request.Cookies.ContainsKey(Name))
        {
            context.Response.Cookies.Delete(Name, Options(null));
        }
    }

    static CookieOptions Options(TimeSpan? lasts) => new() { HttpOnly = true, Secure = true, SameSite = SameSiteMode.Strict, Path = "/", MaxAge = lasts };
}
