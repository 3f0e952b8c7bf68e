using System.CommandLine;
using System.Text.Json.Nodes;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Runs the commands that concern the whole host once per domain, and merges what they print.</summary>
static class EveryDomain
{
    /// <returns>The exit code; null if the command is for one domain.</returns>
    public static async Task<int?> TryRunAsync(
        TypedCommand command, DomainScope scope, DomainRoute route, Func<ParseResult, Task<int>> invoke)
    {
        async Task<Result> RunAsync(DomainNode domain)
        {
            var output = CollectedOutput.Current = new();
            DomainRoute.Current = route with { Chosen = domain };
            return new(await invoke(command.At(domain.Url)), output);
        }

        return scope switch
        {
            DomainScope.WholeHost host => await host.RunAsync(route),
            DomainScope.Concurrent all => Print(command, await DomainQuery.AskAsync(
                route.All, (one, _) => RunAsync(one), all.Timeout, DomainQuery.ProbeOf(TokenClient.OfUser))),
            DomainScope.Sequential => Print(command, await InTurnAsync(route, RunAsync)),
            _ => null,
        };
    }

    /// <summary>Runs the command for each responding shared domain, sequentially because it may prompt.</summary>
    static async Task<List<Answer<DomainNode, Result>>> InTurnAsync(DomainRoute route, Func<DomainNode, Task<Result>> run)
    {
        List<Answer<DomainNode, Result>> results = [];
        foreach (var (domain, found, failure) in await Placement.SurveyAsync(TokenClient.OfUser, route.All))
        {
            if (found is null)
            {
                results.Add(new(domain, null, failure));
            }
            else if (found.IsShared)
            {
                await Console.Error.WriteLineAsync($"spm: domain '{domain.Name}':");
                results.AddRange(await DomainQuery.AskAsync([domain], (one, _) => run(one), Timeout.InfiniteTimeSpan));
            }
        }
        return results;
    }

    static int Print(TypedCommand command, IReadOnlyList<Answer<DomainNode, Result>> answers)
    {
        var results = answers.Where(one => one.Value is not null).Select(one => (one.Domain.Name, one.Value!.Output)).ToList();
        foreach (var same in results.SelectMany(one => one.Output.Tables.Select(table => (one.Name, table.Columns, table.Rows)))
            .GroupBy(table => string.Join(' ', table.Columns)))
        {
            var rows = same.SelectMany(table => table.Rows.Select(row => (string[])[table.Name, .. row]));
            Output.WriteTable(["DOMAIN", .. same.First().Columns], rows);
        }
        if (results.Exists(one => one.Output.Report is not null))
        {
            // Every domain reports the findings about the host itself; print them only once.
            var findings = results.SelectMany(one => (one.Output.Report?.Findings ?? []).Select(finding => (one.Name, Finding: finding)))
                .GroupBy(one => one.Finding, one => one.Name).Select(same => same.Count() >= results.Count
                    ? same.Key : same.Key with { Place = $"{string.Join(", ", same)}: {same.Key.Place}" }).ToList();
            Output.Report(new CheckReport(findings.TrueForAll(finding => finding.Ok), findings), command.Has("--json"));
        }
        else if (command.Has("--json"))
        {
            PrintJson(results.FindAll(one => one.Output.Json is not null).ConvertAll(one => (one.Name, one.Output.Json!)));
        }
        // Ignore "not found" and "unsupported" if another domain succeeded: not every domain has every host or supports every list.
        var failed = answers.Where(one => one.Failure is { } why
            && (results is [] || why.Code is not (RefusalCode.NotFound or RefusalCode.Unsupported))).ToList();
        return failed.Select(one => Failures.Report($"domain '{one.Domain.Name}': {one.Failure!.Message}", $"{one.Failure.Code}"))
            .Concat(answers.Select(one => one.Value?.ExitCode ?? 0)).Max();
    }

    /// <summary>
    /// Preserves the JSON shape of a single domain: lists are concatenated, and an object gets all replies in <c>domains</c>.
    /// </summary>
    static void PrintJson(List<(string Name, JsonNode Reply)> replies)
    {
        static JsonObject Fields(JsonNode? item) => item!.DeepClone().AsObject();
        static IEnumerable<JsonNode?> ItemsOf(JsonNode reply) => reply as IEnumerable<JsonNode?> ?? [reply];
        static JsonObject Named(string domain, JsonObject item)
        {
            item.Insert(0, "domainName", domain);
            return item;
        }

        JsonNode all = new JsonArray(
            [.. replies.SelectMany(one => ItemsOf(one.Reply).Select(item => Named(one.Name, Fields(item))))]);
        if (replies is [(_, JsonObject first), ..])
        {
            var reply = Fields(first);
            if (all.AsArray().Any(one => (bool?)one![Output.Changed] == true))
            {
                reply[Output.Changed] = true;
            }
            reply["domains"] = all;
            all = reply;
        }
        Output.WriteJson(all);
    }

    sealed record Result(int ExitCode, CollectedOutput Output);
}
