using System.Reflection;
using Microsoft.AspNetCore.Http;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Api.Http;

/// <summary>Applies <see cref="ShortPrefixRule"/> to the volume in a request's path.</summary>
static class ShortPrefixGuard
{
    const string WarningHeader = "Spm-Warning";

    public static async Task CheckAsync(INodeService node, HttpContext context, RequestDelegate next)
    {
        var values = context.Request.RouteValues;
        if ((values["volume"] ?? values["disk"] ?? values["template"]) is string typed && ShortPrefixRule.MayBePrefix(typed))
        {
            var isGet = HttpMethods.IsGet(context.Request.Method);
            try
            {
                if (await ShortPrefixRule.CheckAsync(node, typed, onlyReads: isGet && values["disk"] is null) is not null)
                {
                    context.Response.Headers[WarningHeader] = $"'{typed.Trim()}' is no alias, and was taken as a UUID prefix";
                }
            }
            catch (Refusal) when (!isGet && IsAdmittedLater(context))
            {
                // R24: the admission refuses it, unless it repeats a request from the time when a disk had this name.
            }
        }
        await next(context);
    }

    static bool IsAdmittedLater(HttpContext context) => context.GetEndpoint()?.Metadata.GetMetadata<MethodInfo>()?.ReturnType is { } request
        && (request.IsAssignableTo(typeof(IPoolRequest)) || request.IsAssignableTo(typeof(DiskRequest)));
}
