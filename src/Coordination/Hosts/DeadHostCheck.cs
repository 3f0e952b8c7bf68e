namespace OvirtSpm.Coordination.Hosts;

/// <summary>Checks whether an operator may confirm that a host is dead.</summary>
sealed class DeadHostCheck(Membership membership)
{
    /// <param name="hosts">The hosts that match the operator's argument.</param>
    public static KnownHost Only(IReadOnlyList<KnownHost> hosts)
    {
        if (hosts.Count > 1)
        {
            // Refuse an ambiguous name, because the wrong machine may still be writing.
            throw Refusal.Conflict(
                $"several host ids have the name '{hosts[0].Name}': " +
                $"{string.Join(", ", hosts.Select(one => $"{one.Id} ({one.State.ToString().ToLowerInvariant()})"))}. " +
                "Nothing was changed; specify the host id.");
        }
        return hosts[0];
    }

    /// <param name="hasLeft">Its node has released the host id, and its machine does not answer. A wait would prove no more.</param>
    /// <exception cref="Refusal">The name does not match, or the host is not proven dead.</exception>
    public void Check(KnownHost host, string name, bool hasLeft = false)
    {
        if (host.Id == membership.Identity.HostId)
        {
            throw Refusal.Conflict($"{host} is the SPM that is handling this request, so it is alive.");
        }
        if (name != host.Name)
        {
            throw Refusal.Invalid(
                $"host id {host.Id} is named '{host.Name}', not '{name}'. Nothing was changed; check again which host is dead.");
        }
        if (!hasLeft)
        {
            CheckDead(host);
        }
    }

    /// <inheritdoc cref="Check"/>
    public KnownHost Checked(IReadOnlyList<KnownHost> hosts, string name)
    {
        var host = Only(hosts);
        if (host.IsUnused)
        {
            throw Refusal.NotFound($"host id {host.Id} was never used in this pool, so it blocks nothing. 'spm host list' shows the hosts.");
        }
        Check(host, name);
        return host;
    }

    void CheckDead(KnownHost host)
    {
        var dead = membership.Timing.DeadAfter(host.View.IoTimeout, host.Record is { } record ? TimeSpan.FromSeconds(record.WatchdogTimeoutSeconds) : null);
        var proven = host.State == HostState.Dead || (host.State == HostState.Free && host.View.UnchangedFor > dead);
        if (!proven)
        {
            throw Refusal.Conflict(host.State switch
            {
                HostState.Live => $"{host} is alive: it renewed its lease {host.View.UnchangedFor.TotalSeconds:0.#} s ago. Nothing was changed.",
                HostState.Unreadable =>
                    $"the lease of {host} is damaged, so the host counts as alive. 'spm lease show --domain LUN' shows the details.",
                _ =>
                    $"{host} has not renewed its lease for {host.View.UnchangedFor.TotalSeconds:0} s and will be proven dead in at most " +
                    $"{Left(dead - host.View.UnchangedFor):0} s. Try again then.",
            });
        }
    }

    /// <summary>
    /// The remaining wait in whole seconds. It includes a renewal interval, because only this host's next renewal can prove the death.
    /// </summary>
    double Left(TimeSpan silence) => Math.Ceiling((silence + membership.Timing.RenewalInterval + LeaseTiming.RenewalPause).TotalSeconds);
}
