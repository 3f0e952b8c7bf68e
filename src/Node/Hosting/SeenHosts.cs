namespace OvirtSpm.Node.Hosting;

/// <summary>Records one event when a host is lost, and one when it returns.</summary>
/// <remarks>Every host follows what a working SPM records, so that a new SPM records only the rest, such as its predecessor.</remarks>
sealed class SeenHosts(IPoolHistory history, Func<HostView, string> name, Predicate<HostView> isOff)
{
    readonly Lock gate = new();
    readonly HashSet<int> lost = [];

    public void Update(IEnumerable<HostView> hosts, bool isSpm)
    {
        using var held = gate.EnterScope();
        foreach (var host in hosts)
        {
            var hasExpired = host.State is HostState.Fail or HostState.Dead;
            if (HostRemoval.IsHolder(host.Name))
            {
                lost.Remove(host.Id);
            }
            else if (hasExpired || host.State != HostState.Free && isOff(host))
            {
                if (lost.Add(host.Id) && isSpm)
                {
                    var sign = hasExpired ? "it no longer renews its host id" : "it was found off, or fenced";
                    history.Note(PoolEvent.Of(EventKind.HostLost, $"{name(host)} is lost: {sign}"));
                }
            }
            else if (host.State is HostState.Live && lost.Remove(host.Id) && isSpm)
            {
                history.Note(PoolEvent.Of(EventKind.HostBack, $"{name(host)} is back"));
            }
        }
    }
}
