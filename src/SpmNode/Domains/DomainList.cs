using System.CommandLine;
using System.Text.Json.Nodes;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Domains;

/// <summary><c>spm domain list</c>, which is also <c>spm status</c> on a host with several domains.</summary>
static class DomainList
{
    public static Command Create()
    {
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("list", "List the domains of a host, with their state and free space.") { url, json };
        command.SetAction(async parsed =>
        {
            var rows = await ReadAsync(await RouteAsync(parsed, url), on: null);
            if (parsed.GetValue(json))
            {
                Output.WriteJson(rows);
            }
            else
            {
                Print(rows);
            }
            return ReportUnavailable(rows);
        });
        return command.In(DomainScope.None);
    }

    /// <summary>All domains of the host that a command names, even if it has only one.</summary>
    /// <param name="namesDomain">The command names a domain, which is then looked up on this host even if a socket is given.</param>
    public static async Task<DomainRoute> RouteAsync(ParseResult parsed, Option<string> url, bool namesDomain = false) =>
        await FindRouteAsync(new TypedCommand(parsed, []).Url, HostDomains.Read(), namesDomain)
            ?? new([new DomainNode(DomainSet.First, CommonOptions.UrlOf(parsed, url))]);

    /// <returns>Null if the command has a single node, at the address that every other command uses.</returns>
    static async Task<DomainRoute?> FindRouteAsync(string? named, HostDomains host, bool namesDomain)
    {
        if (named?.StartsWith("http", StringComparison.Ordinal) == true)
        {
            return await DomainRoute.AtAsync(named);
        }
        var isOtherSocket = named is not null && !namesDomain && host.All.All(domain => domain.Url != named);
        if (host.All is [] || isOtherSocket)
        {
            return null;
        }
        if (named is null && !host.HasGateway && !host.CanUseSockets)
        {
            return null;
        }
        return await DomainRoute.OfUserAsync(host);
    }

    public static async Task<int> PrintStatusAsync(DomainRoute route, string? on, bool asJson)
    {
        var rows = await ReadAsync(route, on);
        rows = [.. await Task.WhenAll(rows.Select(row => WithHealthAsync(row, route, on)))];
        if (asJson)
        {
            var reply = Output.ToJson(rows[0].Status) ?? new JsonObject();
            reply["domains"] = Output.ToJson(rows);
            Output.WriteJson(reply);
            return ReportUnavailable(rows);
        }
        Print(rows);
        var shared = rows.Where(row => row.Status?.PoolVersion is not null);
        foreach (var same in shared.GroupBy(row => row.Status!.PoolVersion, row => row.Name))
        {
            Console.Out.WriteLine($"pool version ({string.Join(", ", same)}): {same.Key}");
        }
        var lines =
            from row in rows
            from problem in row.Status?.Health?.Problems ?? []
            let label = PoolHealth.IsWarning(problem, row.Status!) ? "warning" : "note"
            group row.Name by (Label: label, Text: PoolHealth.TextOf(problem, row.Status!));
        foreach (var same in lines)
        {
            Console.Out.WriteLine(PlainText.Line($"{same.Key.Label} ({string.Join(", ", same)}): {same.Key.Text}"));
        }
        return ReportUnavailable(rows);
    }

    /// <summary>A domain that has not answered is not asked again, because its storage may hang.</summary>
    static async Task<DomainRow> WithHealthAsync(DomainRow row, DomainRoute route, string? on)
    {
        if (row.Status is not { } status)
        {
            return row;
        }
        if (row.Domain is null)
        {
            return row with { Status = status with { Health = PoolHealth.OfOneNode(status, "the domain is unavailable") } };
        }
        await using var node = TokenClient.OfUser(route.Get(row.Name).Url);
        return row with { Status = status with { Health = await PoolHealth.ReadBrieflyAsync(node, status, on) } };
    }

    /// <remarks>
    /// Reads each domain as well as its node's status, because the status comes from memory and does not reveal hung storage.
    /// </remarks>
    static async Task<List<DomainRow>> ReadAsync(DomainRoute route, string? on)
    {
        var statuses = DomainQuery.AskAsync(
            TokenClient.OfUser, route.All, async node => await (await node.OnAsync(on)).StatusAsync());
        var domains = await DomainQuery.AskAsync(
            TokenClient.OfUser, route.All, async node => await (await node.OnAsync(on)).AskAsync(new GetDomainRequest()));
        return
        [
            .. domains.Zip(await statuses).Where(pair => on is null || pair.First.Failure?.Code != RefusalCode.NotFound).Select(pair =>
            {
                var ((node, domain, failure), status) = (pair.First, pair.Second.Value);
                var error = node.Local?.Problem ?? failure?.Message ?? (status?.LeaseMarginSeconds > 0 ? null
                    : "this host has no lease in it: its node is joining, or cannot write to the storage.");
                return new DomainRow(
                    node.Name, node == route.All[0], error is null ? domain!.Space.State ?? "active" : "unavailable",
                    domain?.Lun ?? node.Local?.Options.Lun, domain, status, error);
            }).DefaultIfEmpty().Select(row => row ?? throw domains[0].Failure!),
        ];
    }

    static void Print(List<DomainRow> rows) => Output.WriteTable(
        ["DOMAIN", "KIND", "STATE", "SIZE", "FREE", "SPM", "ACTIVE HERE", "LOCATION"],
        rows.Select(row => new[]
        {
            row.Name, row.Domain?.Kind ?? "", row.State, Size(row.Domain?.Space.SizeBytes), Size(row.Domain?.Space.FreeBytes),
            row.Status?.LeaderName ?? "", $"{row.Status?.Active.Count}", row.Location ?? "",
        }));

    static string Size(long? bytes) => bytes is { } known ? SizeText.Format(known) : "";

    static int ReportUnavailable(List<DomainRow> rows) =>
        rows.Max(row => row.Error is null ? 0 : Failures.Report($"domain '{row.Name}': {row.Error}", nameof(RefusalCode.Unavailable)));
}
