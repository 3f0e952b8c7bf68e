using System.Net;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Client;

/// <summary>Copies a request for the node that serves it, and the response back.</summary>
static class HttpRelay
{
    /// <remarks>
    /// Credentials stop at the process that validates them, which sends the caller's identity instead. So does the Origin header: the next
    /// host would reject this host's web UI as another site.
    /// </remarks>
    static readonly HashSet<string> ofConnection = new(StringComparer.OrdinalIgnoreCase)
    {
        "Authorization", "Cookie", "Origin", "Connection", "Host", "Keep-Alive", "Transfer-Encoding", "Upgrade", "Expect", "TE", "Trailer",
        "Proxy-Connection", Access.CallerHeader, Access.TransportHeader,
    };

    public static HttpRequestMessage RequestOf(HttpContext context, Uri there, Caller caller, HttpContent? content)
    {
        var request = new HttpRequestMessage(new HttpMethod(context.Request.Method), there) { Content = content };
        foreach (var (name, values) in context.Request.Headers.Where(header => !ofConnection.Contains(header.Key)))
        {
            if (!request.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values))
            {
                request.Content?.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values);
            }
        }
        request.Headers.Add(Access.CallerHeader, caller.ToHeader(Operators.AddressOf(context)));
        request.Headers.Add(Access.TransportHeader, Access.TransportOf(context));
        if (Tunnel.IsRequested(context))
        {
            Tunnel.AskForUpgrade(request);
        }
        return request;
    }

    public static async Task AnswerAsync(HttpContext context, HttpResponseMessage response)
    {
        if (response.StatusCode == HttpStatusCode.SwitchingProtocols)
        {
            await using var stream = await response.Content.ReadAsStreamAsync(context.RequestAborted);
            await Tunnel.ServeAsync(context, stream, context.RequestAborted);
            return;
        }
        var answer = context.Response;
        answer.StatusCode = (int)response.StatusCode;
        var headers = response.Headers.Concat(response.Content.Headers);
        foreach (var (name, values) in headers.Where(header => !ofConnection.Contains(header.Key)))
        {
            answer.Headers[name] = values.ToArray();
        }
        try
        {
            await response.Content.CopyToAsync(answer.Body, context.RequestAborted);
        }
        catch (Exception cut) when (cut is HttpRequestException or IOException)
        {
            // The client must not mistake a truncated response for a complete one.
            context.Abort();
        }
    }
}
