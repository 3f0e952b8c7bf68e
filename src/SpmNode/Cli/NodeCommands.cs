using System.CommandLine;
using OvirtSpm.Health;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm node</c>, <c>spm status</c>.</summary>
static class NodeCommands
{
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<string> on = CommonOptions.On();
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command CreateNode()
    {
        var config = new Option<string?>("--config") { Description = "configuration file; by default /etc/spm/node.json, if it exists" };
        var command = new Command("node", "Run a node, the spm daemon of a host.") { config };
        foreach (var option in NodeSettings.Options)
        {
            command.Add(option);
        }
        command.SetAction((parsed, stop) =>
        {
            NodeOptions Read() => NodeSettings.Read(parsed, parsed.GetValue(config));

            var options = Read();
            options.IsRestarting = RestartSignal.Expect(options, Read, () => CommandContext.HasHungUp);
            return NodeHost.RunAsync(options, StorageKinds.Find, stop);
        });
        return command.In(DomainScope.None);
    }

    public static Command CreateStatus()
    {
        var command = new Command("status", "Show the status of a node and its pool.") { on, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = await At(parsed);
            var status = await node.StatusAsync();
            var judging = PoolHealth.ReadBrieflyAsync(node, status);
            if (parsed.GetValue(json))
            {
                Output.WriteJson(status with { Health = await judging });
                return;
            }
            // Scripts take a volume's path from the end of its row.
            var showsNames = status.Active is not [] && !Console.IsOutputRedirected;
            var naming = showsNames ? NameLookup.ReadAsync(node) : Task.FromResult(VolumeNames.None);
            if (LocalDomain.Is(status.Kind))
            {
                Output.WriteTable(["", ""],
                [
                    ["domain", $"{status.Domain}, {status.Kind}"], ["host", status.Name], ["address", status.Url ?? ""], ["role",
                        "owner: the domain is local to this host"],
                    .. status.Space is { } disk ? SpaceVerb.Rows(disk) : [], .. Active(status, await naming),
                    .. Problems(await judging, status),
                ]);
                return;
            }
            var domain = status.Space is null ? await ReadDomainAsync(node) : null;
            var known = status.Space ?? domain?.Space;
            var interim = (status.DeposedHostId ?? domain?.DeposedHostId) is { } deposed
                ? $", interim until host id {deposed} has stepped down or is proven dead" : "";
            Output.WriteTable(["", ""],
            [
                ["domain", status.Domain],
                ["host", $"{status.Name} (host id {status.HostId}, generation {status.Generation?.ToString() ?? "–"})"],
                .. status.Url is { } own ? [["address", own + (status.OwnHostOnly ? " (for this host only)" : "")]] : Array.Empty<string[]>(),
                ["role", Role(status.Role) + (status.Epoch is { } epoch ? $", epoch {epoch}" : "")],
                ["lease margin", $"{status.LeaseMarginSeconds:0.0} s"],
                ["SPM", status.LeaderId is { } leader
                    ? $"{status.LeaderName ?? "?"} (host id {leader}) {status.LeaderUrl}{Silence(status)}{interim}" : "none at the moment"],
                .. known is { } space ? SpaceVerb.Rows(space)
                    : [["free", status.FreeBytes is { } free ? SizeText.Format(free) : "unknown: the storage is not responding"]],
                ["timeouts", $"T = {status.IoTimeoutSeconds:0} s, W = {status.WatchdogTimeoutSeconds:0} s: failover at most {status.FailoverBoundSeconds:0.#} s"],
                ["pool version", $"{status.PoolVersion}"],
                ["watchdog", status.Watchdog],
                .. status.DataPath is { } path ? [["guest disks", path.Describe()]] : Array.Empty<string[]>(),
                .. (status.Multipath ?? []).Select(lun => new[] { "paths", $"{lun.Device}: "
                    + $"{string.Join(", ", lun.Paths.Select(path => path.Describe()))}; with no path left, "
                    + $"I/O is queued {(lun.QueueSeconds is { } wait ? $"{wait:0} s" : "for an unknown time")}" }),
                .. status.Encryption is [_, ..] luns ? [["encryption", EncryptionReply.Summarize(luns)]] : Array.Empty<string[]>(),
                ["commits", $"{status.Commits}, containing {status.CommittedRequests} requests"],
                .. Active(status, await naming),
                .. domain is { Space.Takeover: not null, HasOpenTerm: false } && status.LeaderId is not null
                    ? [["warning", "quick takeover is suspended: the SPM has yet to start a new term"]]
                    : Array.Empty<string[]>(),
                .. Problems(await judging, status),
            ]);
        });
        return command.In(parsed =>
            new DomainScope.WholeHost(route => DomainList.PrintStatusAsync(route, parsed.GetValue(on), parsed.GetValue(json))));
    }

    /// <summary>
    /// Only the SPM has the space figures in memory. Other nodes read the storage, so a timeout keeps that from blocking the status.
    /// </summary>
    static async Task<DomainReply?> ReadDomainAsync(NodeClient node)
    {
        try
        {
            return await node.AskAsync(new GetDomainRequest()).WaitAsync(TimeSpan.FromSeconds(2));
        }
        catch (Exception unread) when (unread is Refusal or TimeoutException)
        {
            return null;
        }
    }

    static IEnumerable<string[]> Active(StatusReply status, VolumeNames names) => status.Active.Select(active => new[]
    {
        active.ReadOnly ? "active, read-only" : "active",
        $"{active.Volume} {SizeText.Format(active.AllocatedBytes)} of {SizeText.Format(active.MaximumBytes)}, {active.Socket}"
            + (names.Find(active.Volume) is { } name ? $" ('{name}')" : ""),
    });

    static IEnumerable<string[]> Problems(HealthReply health, StatusReply status) => health.Problems.Select(problem =>
        new[] { PoolHealth.IsWarning(problem, status) ? "warning" : "note", PoolHealth.TextOf(problem, status) });

    /// <summary>The role as 'spm host list' names it, followed by the node's state.</summary>
    static string Role(string role) => role switch { "leading" => "SPM (leading)", "following" => "HSM (following)", _ => role };

    static string Silence(StatusReply status) => PoolState.IsSpmLate(status) ? $"; unresponsive for {status.LeaderSilentSeconds:0} s" : "";

    static Task<NodeClient> At(ParseResult parsed) =>
        CommonOptions.NodeAt(parsed, url, TimeSpan.FromSeconds(10)).OnAsync(parsed.GetValue(on));
}
