using System.Security.Cryptography.X509Certificates;
using OvirtSpm.SpmNode.Api;

namespace OvirtSpm.SpmNode.Cluster;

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
        return await now.Http.SendAsync(request, cancellationToken);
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
