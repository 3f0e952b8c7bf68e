using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>Passes requests on to the host that has to answer them, for people who are known on this one only.</summary>
interface IForwarder
{
    /// <param name="url">The other host's API.</param>
    /// <param name="caller">Whoever asks here.</param>
    /// <returns>False where he can, or has to, ask that host himself.</returns>
    bool Takes(string url, Caller caller, bool followsRedirects = true);

    /// <summary>Waits a moment for a host that has just joined: its key is on the LUN about a second after its address.</summary>
    Task LookForAsync(string url, Caller caller);

    /// <param name="caller">Whoever asks here.</param>
    Task ForwardAsync(HttpContext context, string url, Caller caller);
}
