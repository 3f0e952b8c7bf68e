namespace OvirtSpm.Node.Hosting;

/// <summary>Records an event when the SPM sees a host die or return.</summary>
sealed class SeenHosts(IPoolHistory history)
{
    readonly HashSet<int> lost = [];
    bool hasBaseline;

    /// <summary>Called periodically while this host is SPM.</summary>
    /// <param name="name">Returns a host's display name.</param>
    public void Update(IEnumerable<HostView> hosts, Func<HostView, string> name)
    {
        foreach (var host in hosts)
        {
            if (HostRemoval.IsHolder(host.Name))
            {
                lost.Remove(host.Id);
            }
            else if (host.State is HostState.Dead && lost.Add(host.Id) && hasBaseline)
            {
                history.Note(PoolEvent.Of(EventKind.HostLost, $"{name(host)} is dead: it no longer renews its host id"));
            }
            else if (host.State is HostState.Live && lost.Remove(host.Id))
            {
                history.Note(PoolEvent.Of(EventKind.HostBack, $"{name(host)} is back"));
            }
        }
        // Hosts that were already dead at the first check of the term are not reported.
        hasBaseline = true;
    }

    /// <summary>Resets the state when this host is not the SPM.</summary>
    public void Forget()
    {
        lost.Clear();
        hasBaseline = false;
    }
}
