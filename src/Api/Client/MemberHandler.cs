using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Api.Client;

/// <summary>Pools the connections to other hosts, and opens new ones when this host's key changes.</summary>
/// <param name="isOpen">This node accepts plain HTTP from any address.</param>
sealed class MemberHandler(IMembers members, bool isOpen = false) : HttpMessageHandler
{
    const string Joining = "a host that this request needs is joining the pool, and is not accepted yet. Try again shortly.";

    volatile Kept? kept;

    public static Refusal HostIsJoining() => new(RefusalCode.Unavailable, Joining) { IsHostJoining = true };

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        await members.AnnouncedAsync().WaitAsync(cancellationToken);
        var (shown, now) = (members.Certificate, kept);
        if (now?.Shown != shown)
        {
            // Requests in flight finish on the old connections, which the peers close once they are idle.
            kept = now = new Kept(shown, new HttpMessageInvoker(MemberConnection.CreateHandler(members, isOpen)));
        }
        var wasAnnounced = members.IsAnnounced;
        var response = await now.Http.SendAsync(request, cancellationToken);
        if (response.StatusCode == HttpStatusCode.Unauthorized && !(wasAnnounced && members.IsAnnounced))
        {
            // The cause is this host's unpublished key, not the user's permissions. Callers retry on Unavailable.
            response.Dispose();
            throw HostIsJoining();
        }
        return response;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            kept?.Http.Dispose();
        }
        base.Dispose(disposing);
    }

    sealed record Kept(X509Certificate2 Shown, HttpMessageInvoker Http);
}
