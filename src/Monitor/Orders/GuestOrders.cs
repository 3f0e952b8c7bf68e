using System.Text.Json;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Orders;

/// <param name="Status">running, paused, ready, standby, pending, concluded…</param>
/// <param name="IoStatus">ok, nospace or failed.</param>
public sealed record BlockJob(string Id, string Type, string Status, string IoStatus, long DoneBytes, long TotalBytes, string? Error, bool IsBusy);

/// <summary>Sends QMP commands over the connection of a guest's watch. They cannot be cancelled, as the outcome would be unknown.</summary>
/// <exception cref="QmpCommandException">QEMU rejected the command.</exception>
/// <exception cref="QmpSessionException">The session has ended or the command timed out; it may have taken effect.</exception>
public sealed class GuestOrders(Func<string, JsonElement?, Task<JsonElement>> execute)
{
    public GuestOrders(QmpSession session)
        : this((command, arguments) => session.ExecuteAsync(command, arguments is not { } given ? null : json =>
        {
            foreach (var member in given.EnumerateObject())
                member.WriteTo(json);
        }, CancellationToken.None).AsTask())
    {
    }

    private static readonly JsonSerializerOptions Names = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.KebabCaseLower,
        DefaultIgnoreCondition = System.Text.Json.Serialization.JsonIgnoreCondition.WhenWritingNull,
    };

    /// <summary>The node descriptions that the watch and the live tasks of one session share.</summary>
    public NodeCache Nodes { get; init; } = new();

    /// <param name="arguments">
    /// An object whose property names are converted to QMP's style: <c>NodeName</c> becomes <c>node-name</c>.
    /// </param>
    public Task<JsonElement> RunAsync(string command, object? arguments = null) =>
        execute(command, arguments is null ? null : JsonSerializer.SerializeToElement(arguments, Names));

    /// <summary>Runs a command that may fail harmlessly: it may be in effect already, or the caller checks its effect.</summary>
    /// <returns>False if QEMU rejected the command.</returns>
    public async Task<bool> TryAsync(string command, object? arguments = null)
    {
        try
        {
            await RunAsync(command, arguments);
            return true;
        }
        catch (QmpCommandException)
        {
            return false;
        }
    }

    /// <summary>Runs the actions atomically.</summary>
    public Task TransactAsync(IEnumerable<QmpAction> actions) => RunAsync("transaction", new { Actions = actions });

    /// <returns>running, paused, io-error, inmigrate, postmigrate…</returns>
    public async Task<string> RunStatusAsync() => (await RunAsync("query-status")).Text("status") ?? "unknown";

    public async Task<Version> VersionAsync()
    {
        var qemu = (await RunAsync("query-version")).Member("qemu");
        return new((int)(qemu?.Number("major") ?? 0), (int)(qemu?.Number("minor") ?? 0));
    }

    /// <summary>Queries the state of the latest migration to or from this QEMU.</summary>
    public async Task<(string Status, double Progress, string? Error)> MigrationAsync()
    {
        var reply = await RunAsync("query-migrate");
        var (left, all) = (reply.Member("ram")?.Number("remaining") ?? 0, reply.Member("ram")?.Number("total") ?? 0);
        return (reply.Text("status") ?? "none", all > 0 ? 1 - (double)left / all : 0, reply.Text("error-desc"));
    }

    public async Task<IReadOnlyList<BlockJob>> JobsAsync() =>
    [
        .. (await RunAsync("query-block-jobs")).Items().Select(job => new BlockJob(
            job.Text("device") ?? "", job.Text("type") ?? "", job.Text("status") ?? "", job.Text("io-status") ?? "ok", job.Number("offset") ?? 0, job.Number("len") ?? 0, job.Text("error"), job.Flag("busy"))),
    ];

    /// <summary>Reads the graph with current sizes and bitmaps. On a long chain, this stalls the guest for seconds.</summary>
    /// <returns>Null while a stream job exists, because the query could crash QEMU; see <see cref="Guests.BlockPoll"/>.</returns>
    public Task<BlockGraph?> GraphAsync() => ReadGraphAsync(mustRead: true);

    /// <summary>Reads which images are open and how they are chained. Their sizes and bitmaps may be outdated.</summary>
    /// <inheritdoc cref="GraphAsync" path="/returns"/>
    public Task<BlockGraph?> LayoutAsync() => ReadGraphAsync(mustRead: false);

    private async Task<BlockGraph?> ReadGraphAsync(bool mustRead)
    {
        if ((await JobsAsync()).Any(job => job.Type == "stream"))
            return null;
        var (nodes, _) = await Nodes.GetAsync(this, mustRead);
        var links = await RunAsync("x-debug-query-block-graph");
        return BlockGraph.Read(nodes.Reply, links, await TryNestedAsync(null), await RunAsync("query-block-exports"));
    }

    /// <remarks>QEMU survives these queries in every state of a stream job.</remarks>
    public async Task<IEnumerable<string>> NodeNamesAsync() => await TryNestedAsync(new { QueryNodes = true }) is { } nodes
        ? nodes.Items().Select(node => node.Text("node-name") ?? "")
        : BlockGraph.NamesIn(await RunAsync("x-debug-query-block-graph")).SelectMany(name => name);

    /// <summary>Runs <c>query-blockstats</c>, whose reply nests one level for each layer of a chain.</summary>
    /// <returns>Null if libvirt cannot pass the reply on. Its JSON library, yajl, stops at 128 levels.</returns>
    private async Task<JsonElement?> TryNestedAsync(object? arguments)
    {
        try
        {
            return await RunAsync("query-blockstats", arguments);
        }
        catch (QmpCommandException)
        {
            return null;
        }
    }

    /// <summary>Reads the start of a block node, and ignores the result.</summary>
    public Task TouchAsync(string node) => TryAsync("human-monitor-command", new { CommandLine = $"qemu-io {node} \"read -q 0 4096\"" });

    /// <summary>Flushes QEMU's cache of an image. This uses the human monitor, because QMP has no such command.</summary>
    /// <remarks>In QEMU 7.2, "flush" fails silently. "reopen" without options also flushes, and does report a failure.</remarks>
    public async Task FlushAsync(string node)
    {
        foreach (var command in (string[])["flush", "reopen"])
        {
            var output = JsonText.Of(await RunAsync("human-monitor-command", new { CommandLine = $"qemu-io {node} {command}" }))?.Trim()
                ?? "";
            if (command == "flush" ? output.Length > 0 : output.Contains("flush", StringComparison.OrdinalIgnoreCase))
                throw new QmpCommandException("flush", "GenericError", output);
        }
    }
}

/// <summary>One part of a transaction.</summary>
public sealed record QmpAction(string Type, object Data);
