using System.Collections.Concurrent;
using OvirtSpm.Coordination;
using OvirtSpm.Formats.Journal;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Api.Client;

/// <summary>The source pool of a move, accessed through its SPM's HTTP API.</summary>
/// <remarks>
/// A departure is bound to the SPM that started it. If the reply to its completion is lost, the current SPM is queried for the outcome,
/// which the journal stores under the departure's id (R24).
/// </remarks>
sealed class RemoteMoveSource : IMoveSource, IAsyncDisposable
{
    static readonly TimeSpan AnswerLimit = TimeSpan.FromMinutes(1);

    /// <summary>The keepalive interval: a sixth of a departure's idle timeout.</summary>
    static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(10);

    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    readonly RequestIds ids;
    readonly TimeProvider clock;
    readonly Func<string, NodeClient> connect;
    readonly ConcurrentDictionary<string, NodeClient> clients = [];
    IReadOnlyList<string> nodes;

    RemoteMoveSource(string url, RequestIds ids, TimeProvider clock, Func<string, NodeClient> connect) =>
        (nodes, this.ids, this.clock, this.connect) = ([url], ids, clock, connect);

    public Guid Domain { get; private set; }

    /// <inheritdoc cref="RemoteTransfer.CreateMemory"/>
    public Func<ISharedMemory?> CreateMemory { get; set; } = () => null;

    /// <param name="url">Any node of the pool.</param>
    /// <param name="token">The access token; null if the source accepts this host without one.</param>
    /// <param name="connect">Creates the client for a node; null connects over the network.</param>
    /// <exception cref="Refusal">The node does not respond.</exception>
    public static async Task<RemoteMoveSource> OpenAsync(string url, RequestIds ids, TimeProvider clock, Func<string, NodeClient>? connect = null, string? token = null)
    {
        var source = new RemoteMoveSource(url, ids, clock, connect ?? (address => TokenClient.Of(
            address, token, AnswerLimit, spm: null, isForeign: true, "the value given as the other pool's token", isForOther: true)));
        try
        {
            var status = await source.At(url).StatusAsync();
            source.Domain = Guid.TryParse(status.Domain, out var domain)
                ? domain
                : throw Refusal.Unavailable($"{url} reports the domain '{status.Domain}', which is not a UUID: is that a node?");
            // Remember all nodes, because the first one may be down when the outcome has to be queried.
            source.nodes = [url, .. (await source.At(url).HostsAsync())
                .Where(host => host.State is not ("dead" or "fail")).Select(host => host.Url)
                .OfType<string>().Where(other => other.Length > 0 && other != url)];
            return source;
        }
        catch
        {
            await source.DisposeAsync();
            throw;
        }
    }

    public Task<bool> DepartAsync(string reference, Func<ILeavingChain, Task> copy) => TransferAsync(reference, stays: false, copy);

    public async Task LendAsync(string reference, Func<ILeavingChain, Task> copy)
    {
        if (!await TransferAsync(reference, stays: true, copy))
        {
            throw Refusal.NotFound($"domain {Domain} has no volume '{reference}'.");
        }
    }

    public Task<TaskReply?> RecallAsync(RequestId departure) =>
        Refusal.OrNullAsync(async () => await (await LeaderAsync()).TaskAsync($"{departure}"), Refusal.IsNotFound);

    async Task<bool> TransferAsync(string reference, bool stays, Func<ILeavingChain, Task> copy)
    {
        var spm = await LeaderAsync();
        var id = ids.Next();
        try
        {
            var reply = await spm.BeginDepartureAsync(new DepartureRequest(reference, Domain, id, stays));
            if (reply.Domain != Domain)
            {
                throw Refusal.Unavailable($"the expected SPM of domain {Domain} reported that it is not the SPM. Nothing was copied.");
            }
            if (reply.Transfer is null)
            {
                return false;
            }
            using var ended = new CancellationTokenSource();
            var keeping = KeepAliveAsync(spm, id, ended.Token);
            try
            {
                var chain = new RemoteChain(spm, id, reply.ExtentBytes, DepartingChain.Read(reply))
                {
                    Departure = !stays && RequestId.TryParse(id, out var departure) ? departure : null,
                };
                using var memory = CreateMemory();
                await (memory is null ? Task.CompletedTask : chain.OfferAsync(memory));
                await copy(chain);
            }
            finally
            {
                ended.Cancel();
                await keeping;
            }
        }
        catch
        {
            // Cancel even if the start was not acknowledged, so that the source volume does not stay locked until the timeout.
            await spm.EndTaskAsync(id);
            throw;
        }
        try
        {
            await (stays ? spm.FinishTransferAsync(id) : FinishAsync(spm, id));
        }
        catch (Refusal)
        {
            if (!stays && !await HasLeftAsync(id))
            {
                throw;
            }
        }
        return true;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in clients.Values)
        {
            await client.DisposeAsync();
        }
    }

    static async Task FinishAsync(NodeClient spm, string id)
    {
        if ((await spm.FinishTransferAsync(id)).State != "moved")
        {
            throw Refusal.Unavailable("the request to complete the departure got no answer that confirms it.");
        }
    }

    /// <summary>R24: whether the removal was committed, by whichever SPM.</summary>
    async Task<bool> HasLeftAsync(string id)
    {
        for (var since = clock.GetTimestamp(); clock.GetElapsedTime(since) < AnswerLimit; await Pause.ForAsync(
            PollInterval, clock, CancellationToken.None))
        {
            var running = false;
            try
            {
                var spm = await LeaderAsync();
                if (await spm.TaskAsync(id, PollInterval) is { HasEnded: true } ended)
                {
                    return ended.State == "done";
                }
                running = true;
                // The finish request may have been lost, and is idempotent. An SPM that found the removal in the journal completes it
                // anyway.
                await FinishAsync(spm, id);
                return true;
            }
            catch (Refusal unknown) when (unknown.Code == RefusalCode.NotFound && !running)
            {
                return false;
            }
            catch (Refusal)
            {
                // The source is electing a new SPM, or that SPM is still recovering the operation.
            }
        }
        return false;
    }

    async Task KeepAliveAsync(NodeClient spm, string id, CancellationToken ended)
    {
        while (true)
        {
            await Pause.ForAsync(KeepAliveInterval, clock, ended);
            if (ended.IsCancellationRequested)
            {
                return;
            }
            // The next read or the finish request reports a refusal.
            await Refusal.OrNullAsync(() => spm.TransferAsync(id));
        }
    }

    /// <summary>
    /// Connects directly to the SPM. A redirect would add a round trip to every read, and a departure is bound to one SPM anyway.
    /// </summary>
    async Task<NodeClient> LeaderAsync()
    {
        Refusal? silent = null;
        foreach (var url in nodes)
        {
            try
            {
                var status = await At(url).StatusAsync();
                if (status.Domain == $"{Domain}" && status.LeaderUrl is { Length: > 0 } leader)
                {
                    return At(leader);
                }
            }
            catch (Refusal refusal)
            {
                silent = refusal;
            }
        }
        throw silent ?? Refusal.Unavailable(
            $"domain {Domain} currently has no SPM, or its address is unknown. Try again in a few seconds.").Because(FailoverReasons.NoSpm);
    }

    /// <remarks>
    /// Rejects Unix socket addresses, including those that the other pool reports: it must not direct requests to this host's sockets.
    /// </remarks>
    NodeClient At(string url) => url.TrimStart().StartsWith(LocalSocket.Scheme, StringComparison.OrdinalIgnoreCase)
        ? throw Refusal.Invalid($"'{url}' is not an address at which this pool's SPM can contact another pool: "
            + "http://HOST:PORT is expected.") : clients.GetOrAdd(url, connect);
}
