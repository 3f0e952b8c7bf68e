using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>A user who omits <c>--domain</c> addresses disks by name alone, so a new name must be free in the other domains too.</summary>
static class NamesOnHost
{
    /// <summary>The domain that the command has chosen among several; null if the user has named it, or there is only one.</summary>
    public static string? ChosenForUser => DomainRoute.Current is { IsNamed: false, All.Count: > 1 } route ? route.Chosen?.Name : null;

    /// <param name="volume">The volume that is to get the name; null if it does not exist yet.</param>
    public static async Task RefuseTakenAsync(string name, string? volume = null)
    {
        if (DomainRoute.Current is not { IsNamed: false, Chosen: { } chosen })
        {
            return;
        }
        var advice = $"Choose another name, or add --domain {Shell.Word(chosen.Name)} to use it in both domains.";
        foreach (var (domain, volumes) in await DiskCatalog.OtherDomainsAsync(CommandContext.Create(), chosen.Url))
        {
            DiskCatalog.RefuseTakenName(name, volume, volumes, $" in domain '{domain}'", advice);
        }
    }
}
