using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>Writes the response to a request that is denied access.</summary>
static class Denial
{
    public static Task WriteAsync(HttpContext context, int status, string why)
    {
        context.Response.StatusCode = status;
        Audit.Refuse(context, why);
        return context.Response.WriteAsJsonAsync(new ErrorReply(why, nameof(RefusalCode.Denied)), WireJson.Options);
    }
}
