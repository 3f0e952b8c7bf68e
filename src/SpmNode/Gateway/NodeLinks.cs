using System.Collections.Concurrent;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using OvirtSpm.Api.Http;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Gateway;

/// <summary>The gateway's connections to the nodes of its host.</summary>
sealed class NodeLinks : IDisposable
{
    /// <summary>The caller of the gateway's own requests.</summary>
    public static readonly Caller Gateway = new(Role.Admin, "the gateway");

    /// <summary>The caller for routes that identify none, because they are open to all clients or all local users.</summary>
    static readonly Caller Unidentified = new(Role.Metrics, "an unidentified client");

    readonly ConcurrentDictionary<string, HttpMessageInvoker> clients = [];
    volatile Tuple<DateTime, HostDomains>? known;

    /// <summary>This host's domains. They are reread when an attach or a detach has changed the settings directory.</summary>
    public HostDomains Domains => (Directory.GetLastWriteTimeUtc(HostDomains.Attached) is var changed && known?.Item1 == changed
        ? known : known = new(changed, HostDomains.Read())).Item2;

    public static ValueTask<Stream> ConnectAsync(string state, CancellationToken stop) =>
        NodeSocket.ConnectAsync(new UnixDomainSocketEndPoint(SocketPlace.OfGateway(state)), stop);

    public static Caller CallerOf(HttpContext context) => Access.CallerOf(context) ?? Unidentified;

    /// <summary>Sends a request on to the domain that its path names, or to the home domain.</summary>
    public async Task RelayAsync(HttpContext context)
    {
        var target = RequestTarget.Of(context.Request);
        var prefix = DomainPath.Of(target);
        // The role was checked for the normalized path, but the raw target is forwarded, so both must name the same domain.
        if (prefix != DomainPath.Of(context.Request.Path.Value ?? ""))
        {
            throw Refusal.Invalid("the domain in the path must be written plainly, without escapes or dot segments.");
        }
        var domain = prefix is "" ? Domains.Home : Domains.Get(prefix[DomainPath.Prefix.Length..]);
        target = target[prefix.Length..];
        var isComplete = prefix is "" || target.Split('/', '?') is [_, "v1" or "metrics" or "healthz", ..];
        var hasBody = context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == true;
        using var request = HttpRelay.RequestOf(
            context, At(isComplete ? target : $"/v1{target}"), CallerOf(context), hasBody ? new StreamContent(context.Request.Body) : null);
        if (prefix is "")
        {
            request.Headers.Add(DomainPath.ImpliedHeader, "true");
        }
        using var response = await SendAsync(domain, request, context.RequestAborted);
        Audit.Suppress(context);
        if (response.Headers.Location is { OriginalString: ['/', ..] path })
        {
            response.Headers.Location = new Uri(prefix + path, UriKind.Relative);
        }
        await HttpRelay.AnswerAsync(context, response);
    }

    /// <exception cref="Refusal">The node is not running, or has refused.</exception>
    public async Task<string> GetAsync(HostDomain domain, string target, Caller caller, CancellationToken stop)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, At(target));
        request.Headers.Add(Access.CallerHeader, caller.ToHeader(null));
        using var response = await SendAsync(domain, request, stop);
        return response.IsSuccessStatusCode
            ? await response.Content.ReadAsStringAsync(stop) : throw await NodeCalls.RefusalOfAsync(response);
    }

    public void Dispose() => clients.Values.ToList().ForEach(client => client.Dispose());

    static Uri At(string target) => RequestTarget.At($"{LocalSocket.Node}", target);

    async Task<HttpResponseMessage> SendAsync(HostDomain domain, HttpRequestMessage request, CancellationToken stop)
    {
        var client = clients.GetOrAdd(domain.Options.State, state => new HttpMessageInvoker(new SocketsHttpHandler
        {
            UseProxy = false, AllowAutoRedirect = false, UseCookies = false, ConnectCallback = (_, gone) => ConnectAsync(state, gone),
        }));
        try
        {
            return await client.SendAsync(request, stop);
        }
        catch (HttpRequestException failed) when (failed.GetBaseException() is BadHttpRequestException bad)
        {
            throw bad;
        }
        catch (HttpRequestException)
        {
            throw Refusal.Unavailable($"the node of domain '{domain.Name}' is not running. See "
                + $"'systemctl status {Shell.Word(domain.Unit)}'.");
        }
    }
}
