using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>The result of <c>spm volume create --parent</c> on shared storage, which users often take for a snapshot.</summary>
static class ManualOverlay
{
    public const string Note = "spm: note: this is a manual overlay, and its parent is read-only while it exists. "
        + "'spm disk snapshot' takes a snapshot of a disk, and 'spm disk clone' copies one.";

    public static async Task<bool> IsRequestedAsync(IStoragePool pool, CreateVolumeRequest request)
    {
        // Only a template can be the parent of a volume in another domain.
        if (request.Parent is null || request.Now || DomainRoute.Current?.Origin is not null)
        {
            return false;
        }
        var parent = await pool.AskAsync(new GetVolumeRequest(request.Parent));
        if (parent.Role == "template")
        {
            return false;
        }
        var domain = await pool.AskAsync(new GetDomainRequest());
        return !LocalDomain.Is(domain.Kind);
    }
}
