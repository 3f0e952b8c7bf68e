namespace OvirtSpm.Node.Hosting;

/// <summary>Tells the history of hosts that died, and that are back, as the SPM sees them.</summary>
sealed class SeenHosts(IPoolHistory history)
{
    readonly HashSet<int> lost = [];
    bool hasLooked;

    /// <summary>Called now and then while this host is SPM.</summary>
    /// <param name="name">What people call a host.</param>
    public void Look(IEnumerable<HostView> hosts, Func<HostView, string> name)
    {
        foreach (var host in hosts)
        {
            if (HostRemoval.IsHolder(host.Name))
            {
                lost.Remove(host.Id);
            }
            else if (host.State is HostState.Dead && lost.Add(host.Id) && hasLooked)
            {
                history.Note(PoolEvent.Of(EventKind.HostLost, $"{name(host)} is dead: it no longer renews its host id"));
            }
            else if (host.State is HostState.Live && lost.Remove(host.Id))
            {
                history.Note(PoolEvent.Of(EventKind.HostBack, $"{name(host)} is back"));
            }
        }
        // What was dead before this term is no news.
        hasLooked = true;
    }

    /// <summary>This host leads no more.</summary>
    public void Forget()
    {
        lost.Clear();
        hasLooked = false;
    }
}
