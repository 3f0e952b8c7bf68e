using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>One node process and its API.</summary>
sealed class TestNode(NodeCluster cluster, int hostId, ChildProcess process, string[] more)
{
    const int SigHup = 1, SigStop = 19, SigCont = 18;

    NodeClient? client;

    public int HostId => hostId;

    public string Url { get; private set; } = "";

    public NodeClient Client => client ?? throw new InvalidOperationException("it has not joined yet");

    public ChildProcess Process => process;

    public string Log => File.ReadAllText(cluster.Run.Log($"host{hostId}"));

    /// <summary>Its log has these words: they are written a moment after what they tell of, by a thread of their own.</summary>
    public Task SaysAsync(string words) =>
        NodeCluster.WaitAsync($"'{words}' in {cluster.Run.Log($"host{hostId}")}", () =>
            Task.FromResult(Log.Contains(words, StringComparison.Ordinal)));

    /// <summary>As a scrape gets them.</summary>
    public async Task<string> MetricsAsync()
    {
        using var http = new HttpClient();
        return await http.GetStringAsync($"{Url}/metrics", TestContext.Current.CancellationToken);
    }

    /// <summary>Returns when the node holds its host id.</summary>
    public async Task JoinedAsync()
    {
        var file = Path.Combine(cluster.StateOf(hostId), "url");
        await NodeCluster.WaitAsync($"host {hostId} joins: {cluster.Run.Log($"host{hostId}")}", async () =>
        {
            Assert.False(process.HasExited, $"host {hostId} ended: {(process.HasExited ? Log : "")}");
            if (client is null && File.Exists(file) && await File.ReadAllTextAsync(file) is { Length: > 0 } url)
            {
                (Url, client) = (url, new NodeClient(url, Hang.Limit));
            }
            return client is not null && (await client.StatusAsync()) is { LeaseMarginSeconds: > 0 };
        });
    }

    public void Kill() => process.Kill();

    public async Task KillAsync()
    {
        process.Kill();
        await process.WaitForExitAsync(TestContext.Current.CancellationToken);
    }

    public void Freeze() => Signal(SigStop);

    public void Thaw() => Signal(SigCont);

    public void HangUp() => Signal(SigHup);

    /// <summary>SIGTERM, and its orderly end.</summary>
    public async Task EndAsync() => Assert.True(await process.EndAsync(Hang.Limit), $"host {hostId} hangs after SIGTERM");

    /// <summary>Why each former SPM stopped leading, oldest first.</summary>
    public async Task<IReadOnlyList<string>> TakeoversAsync() =>
        [.. (await Client.AskAsync(new EventsRequest(Kind: EventKind.TookOver))).OrderBy(one => one.Epoch).Select(one => one.Text)];

    /// <summary>Why this SPM stopped leading, once the event log's last takeover is the one from it.</summary>
    public async Task<string> TakeoverFromAsync(TestNode former)
    {
        var last = "";
        await NodeCluster.WaitAsync($"the takeover from host {former.HostId} is in the event log", async () =>
        {
            last = await TakeoversAsync() is [.., var newest] ? newest : "";
            return last.Contains($"(host id {former.HostId})", StringComparison.Ordinal);
        });
        return last;
    }

    /// <summary>The same node again: same host id, name and state.</summary>
    /// <param name="keepsPort">For a node that another pool knows by its address. Within a pool the LUN tells the new one.</param>
    public async Task<TestNode> RestartAsync(bool keepsPort = false)
    {
        File.Delete(Path.Combine(cluster.StateOf(hostId), "url"));
        return await cluster.StartAtAsync(keepsPort ? new Uri(Url).Port : 0, hostId, more);
    }

    void Signal(int signal) => Assert.True(
        ProcessIdentity.Of(process.Pid)?.Signal(signal), $"host {hostId} (process {process.Pid}) is gone");
}
