namespace OvirtSpm.Workflows.Context;

/// <summary>A domain's name and the address of its node.</summary>
/// <param name="Local">This host's settings for the domain; null if the node is known only by its address, as through a gateway.</param>
sealed record DomainNode(string Name, string Url, HostDomain? Local = null);

/// <summary>The domains of a host, by name.</summary>
/// <param name="All">The home domain comes first.</param>
record DomainSet(IReadOnlyList<DomainNode> All)
{
    /// <summary>The name of the domain that <c>spm init</c> or <c>spm join</c> sets up.</summary>
    public const string First = "main";

    public static string Normalize(string name) => name.Trim().ToLowerInvariant();

    public static Refusal Unknown(string name, IEnumerable<string> known) =>
        Refusal.NotFound($"no domain '{name}' is attached. The host has: {string.Join(", ", known)}.");

    public DomainNode? Find(string name) => All.FirstOrDefault(domain => domain.Name == Normalize(name));

    public DomainNode Get(string name) => Find(name) ?? throw Unknown(name, All.Select(domain => domain.Name));

    public string? NameAt(string url) => All.FirstOrDefault(domain => domain.Url == url)?.Name;
}
