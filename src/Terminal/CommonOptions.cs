using System.CommandLine;

namespace OvirtSpm.Terminal;

/// <summary>Options shared by many commands.</summary>
static class CommonOptions
{
    /// <summary>Help text for a domain's address, whose form determines the storage kind.</summary>
    public const string Place = "its LUN (a block device, a file used as one, or wwid:NAME), its directory, or vg:NAME";

    public static Option<string> Lun() => new("--lun", "--domain")
    {
        Description = "the name of an attached domain or, to access a domain without a node, " + Place,
    };

    public static Option<string[]> Devices(string what) => new("--device")
    {
        Description = what + ": a path, a directory, or a pattern; may be repeated",
        DefaultValueFactory = _ => [],
    };

    public static Option<string> Url() => new("--url")
    {
        Description = "a node of the pool, e.g. 192.0.2.1:7400; defaults to SPM_URL, then to this host's node",
    };

    public static Option<string> On() => new("--on")
    {
        Description = "name or host id of the target host, if it is not the one that receives the request",
    };

    public static Option<int?> SectorSize() => new("--sector-size") { Description = "for a file: 512 (default) or 4096" };

    public static Option<bool> Json() => new("--json") { Description = "print JSON; errors go to stderr as JSON, with their code" };

    public static Option<bool> Wait() => new("--wait")
    {
        Description = "with --domain: if the SPM appears dead, wait until it is proven dead and take over",
    };

    public static Option<string> Takeover(string? byDefault = null) => new Option<string>("--takeover")
    {
        Description = "proven: a failed SPM is replaced once it is proven dead; quick: it is deposed after 3 s of silence, "
            + "and one late metadata write is possible even with a watchdog" + (byDefault is null ? "" : $"; default {byDefault}"),
    }.AcceptOnlyFromAmong("quick", "proven");

    public static Option<bool> WaitForDead() => new("--wait")
    {
        Description = "if a host in the domain appears dead, wait until it is proven dead",
    };

    /// <summary>The node to contact: that of the chosen domain, then --url, then SPM_URL, then this host's node.</summary>
    public static string UrlOf(ParseResult parsed, Option<string> url) => CommandTarget.Of(parsed)?.Url ?? UrlOf(parsed.GetValue(url));

    public static string UrlOf(string? typed)
    {
        if ((typed ?? Environment.GetEnvironmentVariable("SPM_URL")) is { Length: > 0 } given)
        {
            return TypedAddress.Parse(given);
        }
        var local = LocalNode.Url();
        Failures.AdviseWhenSilent(local, "That is this host's node. Specify another with --url or SPM_URL; many commands can also access "
            + "the domain directly, with --domain.");
        return local;
    }

    /// <summary>The storage that <c>--domain</c> stands for; null if the command goes to a node.</summary>
    public static string? Location(this ParseResult parsed, Option<string> lun) =>
        CommandTarget.Of(parsed) is { } target ? target.Location : parsed.GetValue(lun);

    /// <summary>The storage for a command that takes several LUNs.</summary>
    public static string[] Locations(this ParseResult parsed, Option<string[]> luns) =>
        CommandTarget.Of(parsed)?.Location is { } location ? [location] : parsed.GetValue(luns) ?? [];

    /// <summary>A command's target: the storage itself if --domain is given, otherwise a node.</summary>
    public static (string? Lun, string? Url) Target(ParseResult parsed, Option<string> lun, Option<string> url) =>
        parsed.Location(lun) is { } path ? (path, null) : (null, UrlOf(parsed, url));

    /// <param name="limit">The request timeout.</param>
    public static NodeClient NodeAt(ParseResult parsed, Option<string> url, TimeSpan? limit = null) => TokenClient.OfUser(UrlOf(parsed, url), limit);
}
