using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Api.Http;

/// <summary>The largest body of each route. It follows from the path alone, because the gateway does not know the routes.</summary>
static partial class BodyLimit
{
    /// <summary>Far above any valid request. Larger bodies would take memory and time from a node that must renew leases.</summary>
    public const long JsonBytes = 64 << 10;

    /// <summary>A guest's archive in base64. Its UEFI variables alone have 64 MiB on arm64.</summary>
    const long ArchiveBytes = 96 << 20;

    /// <summary>libvirt lists the backing chain of each disk, indented, which takes about 300 KiB for the longest one.</summary>
    const long HookBytes = 4 << 20;

    public static long Of(HttpRequest request)
    {
        if (IsDiskData(request))
        {
            return DomainLimits.LargestDiskBytes;
        }
        if (HttpMethods.IsPost(request.Method) && Hook().IsMatch(request.Path.Value ?? ""))
        {
            return HookBytes;
        }
        return HttpMethods.IsPut(request.Method) && DefinitionSteps().IsMatch(request.Path.Value ?? "") ? ArchiveBytes : JsonBytes;
    }

    /// <summary>Disk data is streamed, and its upload refuses whatever lies beyond the disk.</summary>
    public static bool IsDiskData(HttpRequest request) => HttpMethods.IsPut(request.Method) && Content().IsMatch(request.Path.Value ?? "");

    public static Refusal Exceeded(HttpRequest request) => Refusal.Invalid($"the request is larger than {SizeText.Format(Of(request))}.");

    [GeneratedRegex(@"/transfers/[^/]+/content/?\z", RegexOptions.IgnoreCase)]
    private static partial Regex Content();

    [GeneratedRegex(@"/libvirt/hook/?\z", RegexOptions.IgnoreCase)]
    private static partial Regex Hook();

    [GeneratedRegex(@"(?<!/(definitions|attachments))/definition-steps/?\z", RegexOptions.IgnoreCase)]
    private static partial Regex DefinitionSteps();
}
