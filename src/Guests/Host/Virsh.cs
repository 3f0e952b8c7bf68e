using System.Xml.Linq;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Host;

/// <summary>
/// Runs <c>virsh</c> for infrequent changes to a domain. Its tables are never parsed, because their format is not stable.
/// </summary>
static class Virsh
{
    /// <summary>Twice the time for which libvirt itself waits for a domain that is busy.</summary>
    static readonly TimeSpan QueryLimit = TimeSpan.FromSeconds(60);

    /// <summary>A query has a time limit. A change has none, because libvirt would carry it out even without its client.</summary>
    public static async Task<string> CallAsync(params string[] words)
    {
        var isQuery = words[0] is "dumpxml" or "list" or "hostname" or "net-list" or "pool-list" or "secret-list";
        using var limit = new CancellationTokenSource(isQuery ? QueryLimit : Timeout.InfiniteTimeSpan);
        try
        {
            return await HostTool.RunAsync("libvirt-clients", "virsh", ["--connect=qemu:///system", .. words], limit.Token);
        }
        catch (OperationCanceledException)
        {
            throw Refusal.Unavailable($"libvirt did not answer a query within {QueryLimit.TotalSeconds:0} s.");
        }
    }

    /// <param name="domain">A name or UUID.</param>
    public static async Task<string> RunAsync(string verb, string domain, params string[] arguments) =>
        await CallAsync([verb, "--domain", await UnambiguousAsync(domain), .. arguments]);

    /// <param name="arguments">The path of a temporary file with the document is appended to these.</param>
    public static async Task<string> RunAsync(string verb, string domain, XElement document, params string[] arguments) =>
        await CallAsync([verb, "--domain", await UnambiguousAsync(domain), .. arguments], document);

    public static async Task<List<ListedDomain>> ListAsync() => ListedDomain.Parse(await CallAsync("list", "--all", "--uuid", "--name"));

    public static Task<string> ListPersistentAsync() => CallAsync("list", "--all", "--persistent", "--uuid");

    public static async Task<bool> HasManagedSaveAsync(Guid domain) =>
        (await CallAsync("list", "--all", "--with-managed-save", "--uuid")).Contains($"{domain}", StringComparison.Ordinal);

    /// <summary>The XML of the running guest, or the definition of a stopped one.</summary>
    public static async Task<DomainXml> CurrentAsync(string domain) => DomainXml.Parse(await RunAsync("dumpxml", domain));

    /// <summary>Reads the stored definition including its passwords, so that redefining the domain from it loses nothing.</summary>
    public static async Task<DomainXml> DefinitionAsync(Guid domain) =>
        DomainXml.Parse(await RunAsync("dumpxml", $"{domain}", "--inactive", "--security-info"));

    public static Task DefineAsync(DomainXml domain) => CallAsync(["define"], domain.Root);

    static async Task<string> UnambiguousAsync(string domain)
    {
        if (!Shell.LooksLikeDomainId(domain))
        {
            return domain;
        }
        var named = (await ListAsync()).Find(one => one.Name == domain);
        return named is null ? throw Refusal.NotFound($"libvirt on this host has no guest named '{domain}'.") : $"{named.Uuid}";
    }

    static async Task<string> CallAsync(string[] words, XElement document)
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, $"{document}");
            return await CallAsync([.. words, file]);
        }
        finally
        {
            File.Delete(file);
        }
    }
}
