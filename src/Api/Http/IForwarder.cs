using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>Forwards requests to the host that must serve them, for users that only this host can authenticate.</summary>
interface IForwarder
{
    /// <param name="url">The other host's API.</param>
    /// <param name="caller">The user, as authenticated by this node.</param>
    /// <returns>False if the client can or must contact that host itself.</returns>
    bool ShouldForward(string url, Caller caller, bool followsRedirects = true);

    /// <summary>
    /// Waits briefly for the key of a host that has just joined. A host publishes its key about a second after its address.
    /// </summary>
    Task WaitForKeyAsync(string url, Caller caller, bool followsRedirects = true);

    /// <param name="caller">The user, as authenticated by this node.</param>
    Task ForwardAsync(HttpContext context, string url, Caller caller);
}
