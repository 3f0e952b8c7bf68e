namespace OvirtSpm.Coordination.Hosts;

/// <summary>Refuses what would pull a domain from under its hosts.</summary>
sealed class HostUse(IHostIds ground, Guid domain, TimeProvider bootClock)
{
    readonly HostWatch watch = new(ground, bootClock);
    IReadOnlyList<HostHolder> dead = [];

    /// <param name="wait">Hosts that do not renew are watched until they are proven dead, instead of being taken for alive.</param>
    /// <param name="what">What is not done, e.g. "the domain is not removed".</param>
    /// <param name="mayWait">Whoever asks can wait for that proof.</param>
    /// <exception cref="Refusal">Somebody holds a host id.</exception>
    public async Task RefuseWhenUsedAsync(string what, bool wait, CancellationToken stop, bool mayWait = true)
    {
        var held = await watch.HeldAsync();
        List<HostHolder> unconfirmed = [];
        foreach (var holder in held)
        {
            if (ground is not IControlArea pool || !await new MemberRecordStore(pool).IsConfirmedDeadAsync(holder))
            {
                unconfirmed.Add(holder);
            }
        }
        if (wait)
        {
            if (await watch.FindLivingAsync(unconfirmed, stop) is { } living)
            {
                throw Refusal.Conflict($"{ground.Path}: {what}: {living.Name} of domain {domain} is in use, or its state is unknown. Stop that node first.");
            }
        }
        else if (unconfirmed is [var first, ..])
        {
            throw Refusal.Conflict(
                $"{ground.Path}: {what}: {first.Name} is held in domain {domain}. Stop that node, or wait for that command to finish. " +
                $"{(mayWait ? "If it crashed, --wait continues once it is proven dead" : "If it crashed, start it again and stop it")}.");
        }
        dead = held;
        // A node that restarted during the wait has a new generation, so the wait took it for gone.
        await (wait ? RefuseNewcomersAsync(what, own: 0) : Task.CompletedTask);
    }

    /// <summary>Looked at again, by one who holds a host id and the SPM lease by now: those who were proven dead stand there as before.</summary>
    /// <param name="own">The asker's own host id.</param>
    /// <exception cref="Refusal">Somebody came meanwhile.</exception>
    public async Task RefuseNewcomersAsync(string what, int own)
    {
        if ((await watch.HeldAsync()).FirstOrDefault(now => now.HostId != own && !dead.Any(known => known.IsSameLife(now))) is { } newcomer)
        {
            throw Refusal.Conflict($"{ground.Path}: {what}: {newcomer.Name} joined the pool in the meantime. Stop that node first.");
        }
    }
}
