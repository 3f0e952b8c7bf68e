using System.Text.Json;
using System.Text.Json.Nodes;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Runs the commands that concern the whole host once per domain, and merges what they print.</summary>
static class EveryDomain
{
    /// <returns>The exit code; null if the command is for one domain.</returns>
    public static async Task<int?> TryRunAsync(TypedCommand command, DomainRoute route, Func<TypedCommand, Task<int>> invoke)
    {
        async Task<Result> RunAsync(DomainNode domain)
        {
            var output = CollectedOutput.Current = new();
            DomainRoute.Current = route with { Chosen = domain };
            return new(await invoke(command.At(domain)), output);
        }

        return command.Name switch
        {
            "status" => await DomainList.PrintStatusAsync(route, command.Value("--on"), command.Has("--json")),
            "volume list" or "disk list" or "template list" or "host list" or "guest list" or "task list" or "events"
                when !command.Has("--follow") => Print(command, await DomainQuery.AskAsync(route.All, (domain, _) => RunAsync(domain))),
            // The checks have their own timeouts.
            "doctor" when !command.Has("--config") =>
                Print(command, await DomainQuery.AskAsync(route.All, (domain, _) => RunAsync(domain), Timeout.InfiniteTimeSpan)),
            "host maintenance" or "host prefer" or "host confirm-dead" or "host forget" or "host rekey" or "libvirt setup" =>
                Print(command, await InTurnAsync(route, RunAsync)),
            "volume backup" when command.Has("--all") => Print(command, await InTurnAsync(route, RunAsync, includesLocal: true)),
            _ => null,
        };
    }

    /// <summary>
    /// Runs the command for each responding shared domain, and optionally the local ones, sequentially because it may prompt.
    /// </summary>
    static async Task<List<Answer<DomainNode, Result>>> InTurnAsync(
        DomainRoute route, Func<DomainNode, Task<Result>> run, bool includesLocal = false)
    {
        List<Answer<DomainNode, Result>> results = [];
        foreach (var (domain, found, failure) in await Placement.SurveyAsync(route.All))
        {
            if (found is null)
            {
                results.Add(new(domain, null, failure));
            }
            else if (found.IsShared || includesLocal)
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
    static void PrintJson(List<(string Name, object Reply)> replies)
    {
        static string Named(string domain, object item) =>
            $"{{\"domainName\":\"{domain}\",{JsonSerializer.Serialize(item, WireJson.Options)[1..]}";

        var items = replies.SelectMany(one => (one.Reply as IEnumerable<object> ?? [one.Reply]).Select(item => Named(one.Name, item)));
        var all = $"[{string.Join(',', items)}]";
        if (replies is [(_, not IEnumerable<object> and var first), ..])
        {
            var reply = JsonSerializer.SerializeToNode(first, WireJson.Options)!;
            reply["domains"] = JsonNode.Parse(all);
            all = reply.ToJsonString(WireJson.Options);
        }
        Console.Out.WriteLine(all);
    }

    sealed record Result(int ExitCode, CollectedOutput Output);
}
