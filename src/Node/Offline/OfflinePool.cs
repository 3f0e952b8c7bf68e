using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Node.Offline;

/// <summary>
/// The pool of an offline command. It acquires an offline host id and the SPM lease, and holds both until it is disposed (R20).
/// </summary>
sealed class OfflinePool : IStoragePool
{
    readonly OfflineSpm spm;
    readonly ITerm term;
    readonly Task writing;

    OfflinePool(OfflineSpm spm, ITerm term, ILeadingPool pool)
    {
        (this.spm, this.term, Pool) = (spm, term, pool);
        writing = term.RunAsync();
    }

    /// <summary>For operations that are not pool requests, such as file transfers and moves.</summary>
    public ILeadingPool Pool { get; }

    public int HostId => spm.Membership.Identity.HostId;

    /// <param name="wait">When the SPM does not answer, wait until it is proven dead.</param>
    /// <exception cref="Refusal">An SPM is alive, no offline host id is free, or the domain is damaged.</exception>
    public static async Task<OfflinePool> OpenAsync(
        IControlArea controlArea, OfflinePorts ports, bool wait, Func<PoolFence, Membership, Task<TermStart>> begin,
        Func<ITerm, Membership, Task<ILeadingPool>> lead, CancellationToken stop)
    {
        var spm = await OfflineSpm.JoinAsync(controlArea, ports, stop);
        var membership = spm.Membership;
        try
        {
            await RefuseForeignHostsAsync(controlArea, membership, ports, wait, stop);
            var term = await spm.LeadAsync<ITerm>(wait, async fence => await begin(fence, membership) switch
            {
                TermStart.Begun begun => new Led<ITerm>.Done(begun.Term),
                TermStart.EpochNotAbove not => new Led<ITerm>.EpochNotAbove(not.EpochOnDisk),
                var failed => throw Refusal.Damaged(
                    $"the SPM lease was acquired, but the takeover failed: {((TermStart.Failed)failed).Why}"),
            }, stop);
            // The constructor starts the metadata writer, which the recovery needs.
            var opened = new OfflinePool(spm, term, await lead(term, membership));
            await opened.Pool.RecoverOnceAsync();
            return opened;
        }
        catch
        {
            await spm.DisposeAsync();
            throw;
        }
    }

    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) =>
        Pool.AskAsync(request, progress, stop);

    public async ValueTask DisposeAsync()
    {
        term.StopAccepting();
        await writing;
        await spm.DisposeAsync();
    }

    /// <summary>R23: fails if a host without an ovirt-spm record holds a host id, unless that generation ends during the wait.</summary>
    static async Task RefuseForeignHostsAsync(
        IControlArea domain, Membership membership, OfflinePorts ports, bool wait, CancellationToken stop)
    {
        var strange = await membership.ForeignHostsOnDiskAsync();
        if (strange.Count == 0)
        {
            return;
        }
        if (!wait)
        {
            throw Refusal.Conflict(
                $"{strange[0].Name} is held by a program without a host record: oVirt may be running this pool, or a node is just "
                    + "starting. Send the request there; if that host is dead, --wait takes over once that is confirmed.");
        }
        if (await new HostWatch(domain, ports.BootClock).FindLivingAsync(strange, stop) is { } living)
        {
            throw Refusal.Conflict($"{living.Name} is alive but has no ovirt-spm host record: oVirt is running this pool, "
                + "or a node is just starting. Send the request there.");
        }
        if ((await membership.ForeignHostsOnDiskAsync()).FirstOrDefault(now => !strange.Any(dead => dead.IsUnchanged(now))) is { } joined)
        {
            throw Refusal.Conflict($"{joined.Name} joined during the wait, and has no ovirt-spm host record: oVirt is running this pool.");
        }
    }
}
