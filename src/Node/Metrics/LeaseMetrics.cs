namespace OvirtSpm.Node.Metrics;

/// <summary>Records lease renewals as metrics.</summary>
sealed class LeaseMetrics(NodeMetrics metrics) : ILeaseObserver
{
    public void Renewed(TimeSpan took, TimeSpan marginBefore, TimeSpan expiresAt) => metrics.LeaseRenewal.Record(took.TotalSeconds);

    public void RenewalFailed(string why, TimeSpan margin) => metrics.LeaseRenewalFailures.Add(1);

    public void Lost(LeaseLost lost)
    {
        // No metric is needed: the node logs the loss, and the lease margin reflects it.
    }
}
