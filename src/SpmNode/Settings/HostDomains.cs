using System.Net;
using System.Text.RegularExpressions;
using OvirtSpm.Api.Http;

namespace OvirtSpm.SpmNode.Settings;

/// <summary>The domains of this host, from its settings alone: storage may hang, so it is never touched here.</summary>
/// <remarks><code>
/// node.json            the domain 'main'
/// domains/NAME.json    an attached domain; with one or more of these, the host has a gateway
/// domains/home         the name of the home domain, once 'main' has been detached
/// </code></remarks>
sealed partial class HostDomains
{
    readonly List<string> attached = Directory.Exists(Attached)
        ? [.. Directory.GetFiles(Attached, "*.json").Select(file => Path.GetFileNameWithoutExtension(file)).Where(IsName).Order()] : [];

    public static string Folder => Path.GetFullPath(Environment.GetEnvironmentVariable("SPM_CONFIG_DIR") is { Length: > 0 } given
        ? given : Path.GetDirectoryName(NodeSettings.DefaultFile)!);

    public static string Attached => Path.Combine(Folder, "domains");

    public static string HomeFile => Path.Combine(Attached, "home");

    public bool HasGateway => attached.Count > 0;

    /// <summary>This host's domains, with the home domain first.</summary>
    public IReadOnlyList<HostDomain> All => field ??= Load();

    public HostDomain Home => All is [var home, ..] ? home
        : throw Refusal.NotFound("this host has no domain. 'spm init' creates a pool, and 'spm join' adds this host to one.");

    /// <summary>This user is root, or can connect to the socket of a node.</summary>
    public bool CanUseSockets => Environment.IsPrivilegedProcess || All.Any(domain => domain.IsRunning);

    /// <summary>The nodes of <see cref="All"/>.</summary>
    public DomainSet Nodes => new([.. All.Select(domain => new DomainNode(domain.Name, domain.Url, domain))]);

    public static HostDomains Read() => new();

    public static bool IsName(string text) => Name().IsMatch(text) && !Guid.TryParse(text, out _);

    public static string FileOf(string name) =>
        name == DomainSet.First ? Path.Combine(Folder, "node.json") : Path.Combine(Attached, $"{name}.json");

    /// <summary>The link through which <c>spm-local@.service</c> finds a domain's settings; null for other units.</summary>
    public static string? UnitFileOf(HostDomain domain) => domain.IsLocal ? Path.Combine(Folder, $"{domain.Name}.json") : null;

    /// <param name="name">A domain's name or UUID.</param>
    public HostDomain? Find(string name) =>
        All.FirstOrDefault(domain => domain.Name == DomainSet.Normalize(name) || domain.Options.Uuid == DomainSet.Normalize(name));

    public HostDomain Get(string name) => Find(name) ?? throw DomainSet.Unknown(name, All.Select(domain => domain.Name));

    /// <returns>The domain of a starting node, or null if the node is not behind a gateway.</returns>
    public HostDomain? Of(NodeOptions node) => HasGateway ? All.FirstOrDefault(domain => domain.Options.State == node.State) : null;

    /// <summary>The other shared domains on a node's host.</summary>
    public IEnumerable<HostDomain> Beside(NodeOptions node) =>
        Of(node) is { } own ? All.Where(other => other.Name != own.Name && !other.IsLocal) : [];

    /// <summary>R41: the host's home domain, if it is a shared one other than the node's own.</summary>
    public HostDomain? MainBeside(NodeOptions node) => Beside(node).FirstOrDefault(other => other.Name == Home.Name);

    static HostDomain Load(string name)
    {
        try
        {
            return new HostDomain(name, FileOf(name), NodeSettings.ReadFile(FileOf(name)));
        }
        catch (Refusal damaged)
        {
            // One damaged file must not take the other domains down.
            var state = name == DomainSet.First ? NodeOptions.DefaultState : Path.Combine(SocketPlace.AttachedStates, name);
            return new HostDomain(name, FileOf(name), new NodeOptions { State = state, Listen = "" }, damaged.Message);
        }
    }

    List<HostDomain> Load()
    {
        var home = File.Exists(HomeFile) ? DomainSet.Normalize(File.ReadAllText(HomeFile)) : DomainSet.First;
        var all = attached.Union(File.Exists(FileOf(DomainSet.First)) ? [DomainSet.First] : [])
            .OrderBy(name => name != home).Select(Load).ToList();
        var port = HasGateway ? all.Find(domain => domain.Problem is null)?.Options.Listen : null;
        return all.ConvertAll(domain => domain.Options.Listen == port ? domain with { SharedAddress = AddressOf(domain) } : domain);
    }

    /// <summary>The first domain keeps its address, so that its clients need no change.</summary>
    static NodeAddress? AddressOf(HostDomain domain)
    {
        var listen = IPEndPoint.Parse(domain.Options.Listen);
        var host = NodeAddress.Of(domain.Options.AdvertiseUrl, listen);
        return domain.Name == DomainSet.First ? host
            : domain.Options.Uuid is { } uuid ? new NodeAddress($"{host.Url.TrimEnd('/')}{DomainPath.Prefix}{uuid}", listen) : null;
    }

    [GeneratedRegex(@"\A[a-z0-9][a-z0-9_-]{0,31}\z")]
    private static partial Regex Name();
}
