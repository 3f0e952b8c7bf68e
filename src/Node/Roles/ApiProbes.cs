namespace OvirtSpm.Node.Roles;

/// <summary>R32: an SPM that has lost its heartbeats probes the API ports of the other hosts.</summary>
sealed class ApiProbes(Isolation isolation)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    Task<bool[]>? running;
    TimeSpan? startedAt;

    /// <summary>Reports a round that has completed, and starts the next one while the heartbeats are lost.</summary>
    public void Step(TimeSpan now, INetworkView? network)
    {
        if (running is { IsCompleted: true } completed)
        {
            running = null;
            isolation.RecordProbe(now, startedAt!.Value, completed.GetAwaiter().GetResult());
        }
        if (running is null && network is not null && isolation.IsCutOff && !(now - startedAt < Interval))
        {
            (running, startedAt) = (network.ProbeAsync(), now);
        }
    }
}
