namespace OvirtSpm.Tests.Shared;

/// <summary>The pages of the manual whose tables list the program's commands, settings, routes and metrics.</summary>
static class CommandPages
{
    static readonly string[] Names =
    [
        "reference/access", "reference/api", "reference/commands-disks", "reference/commands-domains", "reference/commands-hosts",
        "reference/guests", "reference/metrics", "reference/settings", "reference/storage", "reference/README",
    ];

    /// <summary>The commands that the manual describes under a synonym, each with that synonym. It shows no other synonyms.</summary>
    public static IReadOnlyDictionary<string, string> Spellings { get; } = new Dictionary<string, string>
    {
        ["volume import"] = "disk import",
        ["volume export"] = "disk export",
        ["volume compact"] = "disk compact",
        ["volume backup"] = "backup create",
        ["volume restore"] = "backup restore",
    };

    public static IEnumerable<string> All => Names.Select(name => Clone.At($"docs/{name}.md")).Append(Clone.At("src/Api/README.md"));
}
