using System.Reflection;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Api.Http;

/// <summary>Applies <see cref="ShortPrefixRule"/> to the volume in a request's path. The SPM checks those in the body.</summary>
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
                if (await ShortPrefixRule.CheckAsync(node, typed, onlyReads: isGet || KeepsVolume(context)) is not null)
                {
                    context.Response.Headers[WarningHeader] = $"'{typed.Trim()}' is no alias, and was taken as a UUID prefix";
                }
            }
            catch (Refusal former) when (former.Code == RefusalCode.NotFound && !isGet && IsAdmittedLater(context))
            {
                // R24: the admission refuses it, unless it repeats a request from the time when a disk had this name.
            }
        }
        await next(context);
    }

    /// <summary>Whether the request only copies the volume, opens it for reading, or releases it while no guest uses it.</summary>
    static bool KeepsVolume(HttpContext context)
    {
        bool IsSet(string parameter) => bool.TryParse(context.Request.Query[parameter], out var isSet) && isSet;
        return (context.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText switch
        {
            "/v1/disks/{disk}/clones" or "/v1/volumes/{volume}/downloads" or "/v1/templates/{template}/fetch" => true,
            "/v1/volumes/{volume}/activate" => IsSet("readOnly"),
            "/v1/volumes/{volume}/deactivate" => !IsSet("force"),
            "/v1/attachments/{disk}" => HttpMethods.IsDelete(context.Request.Method) || AttachesReadOnly(context.Request),
            _ => false,
        };
    }

    /// <remarks><see cref="RequestCheck"/> has buffered the body.</remarks>
    static bool AttachesReadOnly(HttpRequest request)
    {
        try
        {
            return JsonSerializer.Deserialize<AttachRequest>(request.Body, WireJson.Options)?.ReadOnly == true;
        }
        catch (JsonException)
        {
            return false;
        }
        finally
        {
            request.Body.Position = 0;
        }
    }

    static bool IsAdmittedLater(HttpContext context) => context.GetEndpoint()?.Metadata.GetMetadata<MethodInfo>()?.ReturnType is { } request
        && (request.IsAssignableTo(typeof(IPoolRequest)) || request.IsAssignableTo(typeof(DiskRequest)));
}
