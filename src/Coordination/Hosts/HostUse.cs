namespace OvirtSpm.Coordination.Hosts;

/// <summary>Refuses operations that are unsafe while other hosts use the domain.</summary>
sealed class HostUse(IHostIds controlArea, Guid domain, TimeProvider bootClock)
{
    readonly HostWatch watch = new(controlArea, bootClock);
    IReadOnlyList<HostHolder> dead = [];

    /// <param name="wait">Monitor the held host ids until they are proven dead, instead of assuming that they are alive.</param>
    /// <param name="what">The start of the error message, e.g. "the domain is not removed".</param>
    /// <param name="mayWait">The command has a --wait option that the error message can suggest.</param>
    /// <exception cref="Refusal">A host id is in use.</exception>
    public async Task RefuseWhenUsedAsync(string what, bool wait, CancellationToken stop, bool mayWait = true)
    {
        var held = await watch.HeldAsync();
        List<HostHolder> unconfirmed = [];
        foreach (var holder in held)
        {
            if (controlArea is not IControlArea pool || !await new MemberRecordStore(pool).IsConfirmedDeadAsync(holder))
            {
                unconfirmed.Add(holder);
            }
        }
        if (wait)
        {
            if (await watch.FindLivingAsync(unconfirmed, stop) is { } living)
            {
                throw Refusal.Conflict(
                    $"{controlArea.Path}: {what}: {living.Name} of domain {domain} is in use, or its state is unknown. "
                    + "Stop that node first.");
            }
        }
        else if (unconfirmed is [var first, ..])
        {
            throw Refusal.Conflict(
                $"{controlArea.Path}: {what}: {first.Name} is held in domain {domain}. Stop that node, or wait for that command to finish. "
                    +
                $"{(mayWait ? "If it crashed, --wait continues once it is proven dead" : "If it crashed, start it again and stop it")}.");
        }
        dead = held;
        // A node that restarted during the wait has a new generation, so the wait took it for gone.
        await (wait ? RefuseNewcomersAsync(what, own: 0) : Task.CompletedTask);
    }

    /// <summary>
    /// Checks again after the caller has acquired a host id and the SPM lease. Dead hosts with unchanged sectors are ignored.
    /// </summary>
    /// <param name="own">The caller's host id.</param>
    /// <exception cref="Refusal">A host has joined in the meantime.</exception>
    public async Task RefuseNewcomersAsync(string what, int own)
    {
        if ((await watch.HeldAsync())
            .FirstOrDefault(now => now.HostId != own && !dead.Any(known => known.IsUnchanged(now))) is { } newcomer)
        {
            throw Refusal.Conflict($"{controlArea.Path}: {what}: {newcomer.Name} joined the pool in the meantime. Stop that node first.");
        }
    }
}
