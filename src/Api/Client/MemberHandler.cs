using System.Net;
using System.Security.Cryptography.X509Certificates;

namespace OvirtSpm.Api.Client;

/// <summary>Keeps connections with hosts of the pool, and makes new ones when this host shows another key.</summary>
/// <param name="isOpen">This node answers plain HTTP from everywhere.</param>
sealed class MemberHandler(IMembers members, bool isOpen = false) : HttpMessageHandler
{
    volatile Kept? kept;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        await members.AnnouncedAsync().WaitAsync(cancellationToken);
        var (shown, now) = (members.Certificate, kept);
        if (now?.Shown != shown)
        {
            // What is under way on the others ends there. Their other ends close them when nothing more comes.
            kept = now = new Kept(shown, new HttpMessageInvoker(MemberConnection.CreateHandler(members, isOpen)));
        }
        var wasAnnounced = members.IsAnnounced;
        var response = await now.Http.SendAsync(request, cancellationToken);
        if (response.StatusCode == HttpStatusCode.Unauthorized && !(wasAnnounced && members.IsAnnounced))
        {
            // The user's rights are not the cause, and callers wait out what is unavailable.
            response.Dispose();
            throw Refusal.Unavailable("a host that this request needs is joining the pool, and is not accepted yet. Try again shortly.");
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
