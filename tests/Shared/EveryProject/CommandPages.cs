namespace OvirtSpm.Tests.Shared;

/// <summary>The pages of the manual whose tables list the program's commands, settings, routes and metrics.</summary>
static class CommandPages
{
    static readonly string[] Names =
    [
        "reference/access", "reference/api", "reference/commands-disks", "reference/commands-domains", "reference/commands-hosts",
        "internals/benchmarks", "reference/guests", "reference/metrics", "reference/settings", "reference/storage", "reference/README",
    ];

    public static IEnumerable<string> All => Names.Select(name => Clone.At($"docs/{name}.md"));
}
