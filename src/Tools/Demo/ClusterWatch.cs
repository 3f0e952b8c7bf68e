using System.Diagnostics;

namespace OvirtSpm.Tools.Demo;

/// <summary>Polls every node for its status and guests. A dead node's last reply is kept.</summary>
sealed class ClusterWatch(IReadOnlyList<NodeProcess> nodes)
{
    public const string Leading = "leading";

    static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>A hung node must not block the polling of the others.</summary>
    static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(2);

    readonly long began = Stopwatch.GetTimestamp();
    readonly Dictionary<int, (StatusReply? Status, IReadOnlyList<GuestReply> Guests)> last = [];

    public IReadOnlyList<NodeProcess> Nodes => nodes;

    public ExtendLog Extends { get; } = new();

    /// <summary>The time since this watch was created.</summary>
    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(began);

    public IEnumerable<NodeProcess> Alive => nodes.Where(node => !node.Process.HasExited);

    public StatusReply? StatusOf(NodeProcess node)
    {
        lock (last) return last.GetValueOrDefault(node.HostId).Status;
    }

    public IReadOnlyList<GuestReply> GuestsOf(NodeProcess node)
    {
        lock (last) return last.GetValueOrDefault(node.HostId).Guests ?? [];
    }

    /// <summary>The running node that is SPM, if any.</summary>
    public NodeProcess? Leader => Alive.FirstOrDefault(node => IsLeading(StatusOf(node)));

    public static bool IsLeading(StatusReply? status) => string.Equals(status?.Role, Leading, StringComparison.OrdinalIgnoreCase);

    public Task WaitForElectionAsync(CancellationToken stop) => WaitForAsync(
        "leader known to all hosts", _ => Leader is { } leader && nodes.All(node => StatusOf(node)?.LeaderId == leader.HostId),
        TimeSpan.FromSeconds(90), stop);

    /// <summary>Polls all running nodes until cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var timer = new PeriodicTimer(Interval);
        try
        {
            do
            {
                await PollAsync(stop);
            }
            while (await timer.WaitForNextTickAsync(stop));
        }
        catch (OperationCanceledException)
        {
            // Cancellation is the normal way for the loop to end.
        }
    }

    public Task PollAsync(CancellationToken stop) => Task.WhenAll(Alive.Select(node => PollAsync(node, stop)));

    /// <exception cref="Refusal">The condition was not met within <paramref name="timeout"/>, or a node exited.</exception>
    public async Task WaitForAsync(string what, Func<ClusterWatch, bool> reached, TimeSpan timeout, CancellationToken stop)
    {
        var waiting = Stopwatch.GetTimestamp();
        while (!reached(this))
        {
            if (nodes.FirstOrDefault(node => node.Process.HasExited) is { } dead)
            {
                throw Refusal.Unavailable($"{dead.Name} exited with code {dead.Process.ExitCode} while waiting for {what}.");
            }
            if (Stopwatch.GetElapsedTime(waiting) > timeout)
            {
                throw Refusal.Unavailable($"no {what} within {timeout.TotalSeconds:0} s; the nodes report: "
                    + string.Join(", ", nodes.Select(node => $"{node.Name} {StatusOf(node)?.Role ?? "nothing"}")));
            }
            await Task.Delay(20, stop);
        }
    }

    async Task PollAsync(NodeProcess node, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(PollTimeout);
        try
        {
            var status = await node.Api.StatusAsync().WaitAsync(limit.Token);
            var guests = await node.Api.GuestsAsync().WaitAsync(limit.Token);
            Extends.Observe(guests, Elapsed);
            lock (last) last[node.HostId] = (status, guests);
        }
        catch (Exception silent) when (silent is Refusal or OperationCanceledException && !stop.IsCancellationRequested)
        {
            // The node is dead or busy. Keep its last status; callers that wait for it have their own timeouts.
        }
    }
}
