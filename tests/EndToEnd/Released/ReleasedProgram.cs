using System.Collections.Concurrent;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Released;

/// <summary>The program of an earlier release, built from this clone's history and kept under <c>.build/releases</c>.</summary>
static class ReleasedProgram
{
    public const string Previous = "0e951ce3", BeforePrevious = "803280df";

    static readonly ConcurrentDictionary<string, Lazy<Task<string>>> built = [];

    public static Task<string> OfAsync(string commit) => built.GetOrAdd(commit, _ => new(() => BuildAsync(commit))).Value;

    static async Task<string> BuildAsync(string commit)
    {
        var folder = Clone.At($".build/releases/{commit}");
        var dotnet = Environment.GetEnvironmentVariable("DOTNET_ROOT") is { Length: > 0 } root ? $"{root}/dotnet" : "dotnet";
        if (!File.Exists($"{folder}/spm"))
        {
            // The sources are unpacked outside the clone, whose build settings would otherwise apply.
            await CliTool.RunAsync("bash", "-ec", $"""
                sources=$(mktemp -d); trap 'rm -rf "$sources"' EXIT
                git -C '{Clone.Root}' archive {commit} | tar -x -C "$sources"
                cd "$sources"
                SPM_STRICT= '{dotnet}' build src/SpmNode -c Release -v q --disable-build-servers -p:RunAnalyzers=false
                mkdir -p '{folder}.new'; cp -a src/SpmNode/bin/Release/net10.0/. '{folder}.new'; mv -T '{folder}.new' '{folder}'
                """);
        }
        return $"{folder}/spm";
    }
}
