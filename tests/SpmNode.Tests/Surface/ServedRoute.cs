using System.Net.Sockets;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.Routing;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tests;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>One method on one path of the API, as the built application has it.</summary>
/// <param name="Body">The type it reads from JSON; null when it reads none, or does not say.</param>
/// <param name="IsDescribed">For programs; false where only the page at / asks it.</param>
sealed partial record ServedRoute(string Method, string Path, Type? Body, bool IsDescribed = true, Role? Least = null)
{
    public static async Task<IReadOnlyList<ServedRoute>> AllAsync()
    {
        // Never started, so it is never listened on.
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await using var app = ApiServer.Build(socket, new ScriptedNode());
        return [.. ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>().SelectMany(Of)];
    }

    /// <summary>What a part of a path is called is nobody's business but the source's.</summary>
    public static string Unnamed(string route) => Parameter().Replace(route, "{…}");

    public override string ToString() => Unnamed($"{Method} {Path}");

    static IEnumerable<ServedRoute> Of(RouteEndpoint endpoint) => (endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? ["ANY"]).Select(method => new ServedRoute(
        method, endpoint.RoutePattern.RawText!, endpoint.Metadata.GetMetadata<IAcceptsMetadata>()?.RequestType,
        endpoint.Metadata.GetMetadata<IExcludeFromDescriptionMetadata>() is null, endpoint.Metadata.GetMetadata<RequiredRole>()?.Least));

    [GeneratedRegex(@"\{[^}]*\}")]
    private static partial Regex Parameter();
}
