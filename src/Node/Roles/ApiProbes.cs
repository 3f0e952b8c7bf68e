namespace OvirtSpm.Node.Roles;

/// <summary>R32: an SPM that seems to be isolated confirms that with probes of all other hosts, in both directions.</summary>
sealed class ApiProbes(Isolation isolation)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    Task<bool[]>? running;
    TimeSpan? startedAt;

    /// <summary>Reports a round that has completed, and starts the next one while the isolation lasts.</summary>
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
