namespace OvirtSpm.Tools.Demo;

/// <summary>Kills the SPM with SIGKILL and measures the time until its successor's first durable commit.</summary>
/// <param name="KilledAt">The time of the kill, on the <see cref="ClusterWatch.Elapsed"/> clock.</param>
/// <param name="RecoveredAt">
/// When another node first reported that it is SPM, which it does once its takeover commit is durable; null if none did.
/// </param>
sealed record Failover(NodeProcess Killed, NodeProcess? Successor, TimeSpan KilledAt, TimeSpan? RecoveredAt, double BoundSeconds)
{
    static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);

    public double? Seconds => RecoveredAt is { } recovered ? Math.Round((recovered - KilledAt).TotalSeconds, 3) : null;

    /// <summary>Gives up after three times the failover bound, by which time the check has clearly failed.</summary>
    public static async Task<Failover> RunAsync(ClusterWatch cluster, DemoBoard board, CancellationToken stop)
    {
        var leader = cluster.Leader ?? throw Refusal.Unavailable("no host is the SPM, so there is none to kill.");
        // Query the current epoch instead of using the cached one: the successor's must be higher.
        var before = await leader.Api.StatusAsync().WaitAsync(stop);
        var killedAt = cluster.Elapsed;
        leader.Process.Kill();
        board.Killed = leader;
        await leader.Process.WaitForExitAsync(stop);

        var limit = TimeSpan.FromSeconds(before.FailoverBoundSeconds * 3);
        while (cluster.Elapsed - killedAt < limit)
        {
            var answers = await Task.WhenAll(cluster.Alive.Select(async node => (Node: node, Status: await AskAsync(node, stop))));
            if (answers.FirstOrDefault(answer => ClusterWatch.IsLeading(answer.Status) && answer.Status!.Epoch > before.Epoch).Node is { } successor)
            {
                return new(leader, successor, killedAt, cluster.Elapsed, before.FailoverBoundSeconds);
            }
            await Task.Delay(Interval, stop);
        }
        return new(leader, null, killedAt, null, before.FailoverBoundSeconds);
    }

    static async Task<StatusReply?> AskAsync(NodeProcess node, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(TimeSpan.FromSeconds(1));
        try
        {
            return await node.Api.StatusAsync().WaitAsync(limit.Token);
        }
        catch (Exception silent) when (silent is Refusal or OperationCanceledException && !stop.IsCancellationRequested)
        {
            return null;
        }
    }
}
