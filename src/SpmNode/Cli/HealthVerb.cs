using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm health</c>, which behaves as a monitoring plugin.</summary>
static class HealthVerb
{
    public const string Name = "health";

    /// <summary>The exit code for a check that could not be made, which includes a wrong command line.</summary>
    public const int UnknownExitCode = 3;

    public static Command Create()
    {
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var only = new Option<string>("--domain") { Description = "check only this domain of the host", HelpName = "NAME" };
        var command = new Command(Name, "Show what is wrong in the pool, on any host and in any domain. Exit code 0 if all is well, "
            + "1 for a warning, 2 if it is critical, and 3 if something could not be checked.") { only, url, json };
        command.SetAction(async parsed =>
        {
            HealthReply health;
            var namesDomains = false;
            try
            {
                var name = parsed.GetValue(only);
                var route = await DomainList.RouteAsync(parsed, url, namesDomain: name is not null);
                namesDomains = route.All.Count > 1;
                health = await ReadAsync(name is null ? ChosenByUrl(route, parsed) : [route.Get(name)]);
            }
            catch (Exception failed) when (Defects.IsExpected(failed))
            {
                health = HealthReply.Of([PoolHealth.Unchecked(failed, domain: null)]);
            }
            Output.Print(parsed.GetValue(json), health, Describe(health, namesDomains));
            return ExitCodeOf(health.Verdict);
        });
        return command.In(DomainScope.None);
    }

    /// <summary>A socket belongs to the node of one domain.</summary>
    static IReadOnlyList<DomainNode> ChosenByUrl(DomainRoute route, ParseResult parsed)
    {
        var named = new TypedCommand(parsed, []).Url;
        return route.All.FirstOrDefault(domain => domain.Local is not null && domain.Url == named) is { } one ? [one] : route.All;
    }

    static async Task<HealthReply> ReadAsync(IReadOnlyList<DomainNode> domains)
    {
        var answers = await DomainQuery.AskAsync(TokenClient.OfUser, domains, node => node.HealthAsync(), DomainQuery.HealthTimeout);
        return HealthReply.Of(
            from answer in answers
            from problem in answer.Value?.Problems ?? [PoolHealth.Unchecked(answer.Failure!, answer.Domain.Local)]
            select problem with { DomainName = answer.Domain.Name });
    }

    static int ExitCodeOf(string verdict) => verdict switch
    {
        Severity.Ok => 0,
        Severity.Warning => 1,
        Severity.Critical => 2,
        _ => UnknownExitCode,
    };

    /// <remarks>Monitoring systems show the first line, and take whatever follows a vertical bar for performance data.</remarks>
    static string Describe(HealthReply health, bool namesDomains)
    {
        var titles = health.Problems.Where(problem => problem.Severity != Severity.Note)
            .Select(problem => problem.Title).Distinct().ToList();
        var summary = string.Join("; ", titles.Take(3).DefaultIfEmpty("all is well"))
            + (titles.Count > 3 ? $"; {titles.Count - 3} more" : "");
        List<string> lines = [$"{health.Verdict.ToUpperInvariant()}: {summary}"];
        foreach (var same in health.Problems.GroupBy(problem => (problem.Severity, problem.Code, problem.Text)))
        {
            var domains = namesDomains ? $" ({string.Join(", ", same.Select(problem => problem.DomainName))})" : "";
            lines.Add($"{same.Key.Severity} {same.Key.Code}{domains}: {same.Key.Text}");
            if (!same.Key.Text.Contains(same.First().Command, StringComparison.Ordinal))
            {
                lines.Add($"    try: {same.First().Command}");
            }
        }
        return string.Join('\n', lines.Select(line => PlainText.Line(line).Replace('|', '¦')));
    }
}
