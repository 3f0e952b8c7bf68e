namespace OvirtSpm.Storage.Block.Repair;

/// <summary>R49: writes a <see cref="RepairPlan"/> to the LUN. It holds no lease, because the leases may be what is damaged.</summary>
/// <param name="save">Stores the previous contents durably; called before they are overwritten.</param>
/// <param name="report">Receives progress messages.</param>
sealed class DomainRepair(TimeProvider clock, Action<IReadOnlyList<Patch>> save, Action<string> report)
{
    /// <summary>Waits until hosts that hold their id are proven dead, instead of refusing.</summary>
    public bool Waits { get; init; }

    public bool AcceptsLoss { get; init; }

    /// <param name="replan">Plans again: hosts may have changed the LUN before they stopped.</param>
    /// <returns>The steps that were written.</returns>
    public async Task<List<RepairStep>> RunAsync(RepairPlan plan, Func<Task<RepairPlan>> replan, CancellationToken stop)
    {
        RefuseRisks(plan);
        var labels = await WriteLabelsAsync(plan);
        if (plan.Steps.Count == labels.Count)
        {
            return labels;
        }
        var needsOnlyCopy = plan.Source.IsCommitted && !plan.Steps.Exists(step => step.Area == RepairArea.Records);
        if (needsOnlyCopy && !Waits && await HostWatch.HeldAsync(plan.Domain) is not [])
        {
            report("the domain is in use, so its SPM rewrites the other metadata copy");
            return labels;
        }
        var what = labels is [] ? "the repair was not completed" : "the label was written, but the repair was not completed";
        var hosts = new HostUse(plan.Domain, plan.Domain.Uuid, clock);
        await hosts.RefuseWhenUsedAsync(what, Waits, stop);
        if (plan.FreesUsedHostId)
        {
            await AwaitDeadlinesAsync(plan.Domain, stop);
        }
        plan = await replan();
        RefuseRisks(plan);
        await WriteAsync(plan.Steps, () => hosts.RefuseNewcomersAsync(what, own: 0));
        return [.. labels, .. plan.Steps];
    }

    /// <summary>
    /// Writes only the labels. This is safe while nodes run, because they change a label only after reading an intact one.
    /// </summary>
    public async Task<List<RepairStep>> WriteLabelsAsync(RepairPlan plan)
    {
        var labels = plan.Steps.FindAll(step => step.Area == RepairArea.Label);
        await WriteAsync(labels, () => Task.CompletedTask);
        return labels;
    }

    void RefuseRisks(RepairPlan plan)
    {
        if (plan.Risks is not [] && !AcceptsLoss)
        {
            throw Refusal.Conflict($"{plan.Domain.Path} was not repaired, because data could be lost: {string.Join("; ", plan.Risks)}. "
                + (plan.Source.IsCommitted ? "Then" : "Specify a newer archive from another host with --archive, or")
                + " add --accept-data-loss.");
        }
    }

    /// <summary>A node cannot renew a damaged host id, but may write until its deadline (R19).</summary>
    async Task AwaitDeadlinesAsync(PoolDomain domain, CancellationToken stop)
    {
        var watchdog = (await new HostRecordStore(domain).ReadAllAsync()).Max(pair => pair.Newest?.WatchdogTimeoutSeconds ?? 0);
        var wait = domain.Timing.DeadAfter(domain.Timing.IoTimeout, TimeSpan.FromSeconds(watchdog));
        report($"waiting {wait.TotalSeconds:0} s, until the damaged host ids have expired");
        await Task.Delay(wait, clock, stop);
    }

    async Task WriteAsync(List<RepairStep> steps, Func<Task> checkHosts)
    {
        var patches = steps.SelectMany(step => step.Patches).ToList();
        save(patches);
        foreach (var (device, offset, before, after) in patches)
        {
            await checkHosts();
            var current = new byte[before.Length];
            await device.Metadata.ReadAsync(offset, current);
            if (!current.AsSpan().SequenceEqual(before))
            {
                throw Refusal.Conflict($"{device.Path}: another program wrote to byte {offset} during the repair. Stop it, and try again.");
            }
            await device.Metadata.WriteAsync(offset, after);
            await device.Metadata.FlushAsync();
        }
    }
}
