namespace OvirtSpm.Node.Offline;

/// <summary>Frees the host ids of oVirt hosts that were powered off without leaving the domain, as when the engine is gone.</summary>
/// <param name="what">The start of the error messages.</param>
sealed class FormerHosts(IOvirtLeases domain, OfflinePorts ports, string what)
{
    static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(20);

    readonly HostWatch watch = new(domain, ports.BootClock);

    /// <exception cref="Refusal">A host is alive, or the user has not confirmed that all are off.</exception>
    public async Task FreeAsync(IReadOnlyList<HostHolder> held, AdoptionOptions options, CancellationToken stop)
    {
        if (held is [])
        {
            return;
        }
        if (!options.Wait)
        {
            throw Refusal.Conflict($"{what}: {held[0].Name} is held: oVirt uses this domain (R23). Put it into maintenance there. "
                + "If that is not possible, power off all oVirt hosts, and confirm that with --wait.");
        }
        // An expired host id does not prove that the host's guests have stopped, because sanlock kills only lease holders.
        ports.Report($"warning: these hosts must be powered off: {string.Join(", ", held.Select(holder => holder.Name))}. "
            + "A guest that is only paused there could resume and corrupt its disks");
        if (!options.Confirm())
        {
            throw Refusal.Conflict($"{what}: it was not confirmed that the former hosts are off. Nothing was written.");
        }
        if (await FindLivingAsync(held, stop) is { } living)
        {
            throw Refusal.Conflict($"{what}: {living.Name} is alive or in an unknown state: oVirt uses this domain (R23). "
                + "Put it into maintenance there first.");
        }
        foreach (var dead in held)
        {
            // A host that joins at this moment rereads its sector after a delay, and so notices that it was overwritten.
            if ((await watch.HeldAsync()).Any(dead.IsUnchanged))
            {
                var sector = new byte[domain.Ids.SectorSize];
                (dead.Lease! with { Timestamp = 0 }).Format(sector);
                await domain.Ids.WriteAsync(domain.Geometry.HostIdOffset(dead.HostId), sector);
            }
        }
    }

    async Task<HostHolder?> FindLivingAsync(IReadOnlyList<HostHolder> held, CancellationToken stop)
    {
        var watching = watch.FindLivingAsync(held, stop);
        var left = held.Max(holder => domain.Timing.DeadAfter(TimeSpan.FromSeconds(holder.Lease?.IoTimeoutSeconds ?? 1), null));
        for (; left > TimeSpan.Zero && !watching.IsCompleted; left -= ReportInterval)
        {
            ports.Report($"waiting for their host ids to expire: {left.TotalSeconds:0} s left");
            await Task.WhenAny(watching, Task.Delay(ReportInterval, ports.BootClock, CancellationToken.None));
        }
        return await watching;
    }
}
